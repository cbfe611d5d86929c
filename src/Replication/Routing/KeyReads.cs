using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Serves linearizable reads of one key. The majority that a get asks includes the key's owner, where the key's grain
/// answers (rule R123).
/// </summary>
/// <remarks>
/// Concurrent gets are not coalesced: on a busy key, accepts take most of the time, even with nine gets for each put.
/// </remarks>
internal sealed class KeyReads(
    ReplicaSet replicas, OperationClock clock, QuorumReader quorumReader, WaitingOperations largeReads,
    RoundCounts rounds, KeyOwners owners, LocalProposers local, KeyOperations operations, OwnerClient ownerClient)
{
    /// <summary>
    /// Serves a client's get: by a quorum read, or through the owner's proposer if the replicas disagree.
    /// </summary>
    public async Task<ReadResult> GetAsync(Key key, Deadline deadline)
    {
        using var held = key.IsClusterMetadata ? null : new HeldValues(largeReads, keys: 1);
        var read = await AskAsync(key, deadline, held).OffScheduler();
        if (held is { IsRefused: true }) return ReadResult.Overloaded;
        rounds.CountGet(read is { IsByGrain: true });
        return await operations.ResultAsync(key, read, deadline) ?? await ownerClient.ReadAsync(key, deadline);
    }

    /// <summary>Reads a key of a listing, without its grain unless the replicas disagree.</summary>
    public async Task<ReadResult> ReadListedAsync(Key key)
    {
        var deadline = clock.Deadline;
        return await operations.ResultAsync(key, await quorumReader.ReadAsync(key, deadline), deadline)
            ?? await ownerClient.ReadAsync(key, deadline);
    }

    /// <summary>Answers a get from a peer that considers this node the key's owner.</summary>
    public void Answer(PeerRequest.GrainRead request, Action<PeerReply> reply)
    {
        var key = request.Read.Key;
        if (local.Grains is { } grains && UsesGrain(grains, key, out var activeKey))
            grains.Read(key, activeKey, new PeerRead(request, reply));
        else
            replicas.Links[0].Send(request.WithoutGrain(), reply);
    }

    /// <summary>
    /// Runs the quorum read of a get. Returns the chosen entry, even if locked or expired, or null if none is proven.
    /// </summary>
    public Task<ProvenEntry?> AskAsync(Key key, Deadline deadline, HeldValues? held = null)
    {
        if (owners.ActiveSilos.IsEmpty) return quorumReader.ReadAsync(key, deadline, held: held);
        var owner = owners.OwnerOf(key);
        if (owner != replicas.Self) return quorumReader.ReadAsync(key, deadline, owner, held);
        if (local.Grains is not { } grains || !UsesGrain(grains, key, out var activeKey))
            return quorumReader.ReadAsync(key, deadline, held: held);
        var (read, result) = quorumReader.ForOwnGrain(key, deadline, held);
        grains.Read(key, activeKey, read);
        return result;
    }

    /// <summary>
    /// Decides whether the key's grain answers a get: it does if it is active, or if the activation budget allows
    /// activating it. Otherwise a second read of the key activates the grain in the background.
    /// </summary>
    /// <param name="activeKey">The key's state if its grain is active.</param>
    private bool UsesGrain(IKeyGrains grains, Key key, out ActiveKey? activeKey)
    {
        activeKey = local.Cache.FindActive(key);
        if (activeKey is not null) return true;

        // A peer may consider this node the owner while grain placement does not. A grain on another node could not
        // answer.
        if (!key.IsClusterMetadata && local.Activations.TryTake() && owners.OwnerOf(key) == replicas.Self) return true;
        if (local.Cache.IsUsedAgain(key)) grains.Activate(key);
        return false;
    }

    /// <summary>
    /// A peer's get, as passed to the grain. The reply omits an entry that the peer already has, and never contains the
    /// same entry twice.
    /// </summary>
    private sealed class PeerRead(PeerRequest.GrainRead request, Action<PeerReply> reply) : IGrainRead
    {
        public long Epoch => request.Read.Epoch;

        public long ConfigurationEpoch => request.ConfigurationEpoch;

        public TraceParent? Trace => request.Trace;

        public bool NeedsTerm(Reply.ReadAnswer seen) => seen.Accepted != request.Read.Known;

        public void Take(Reply seen, ChosenEntry? chosen)
        {
            var known = request.Read.Known;
            var answer = seen as Reply.ReadAnswer;
            if (chosen is not null && (chosen.Ballot == known || chosen.Ballot == answer?.Accepted))
                chosen = chosen with { Entry = null };
            reply(new PeerReply.GrainAnswer(answer?.Accepted == known ? answer with { Entry = null } : seen, chosen));
        }
    }
}
