using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Stranded;

/// <summary>
/// Decides the unfinished writes of a voter that is out of reach, so that none takes effect when it returns (rule
/// R190). A majority ends that voter's terms with a seal, and each of its replicas copies what the others hold. An
/// entry below the seal that they then lack can never be chosen.
/// </summary>
internal sealed class Reconciler(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, Replica replica,
    CatchUpService catchUp, AbsentVoters absent, StrandedRows stranded, ILogger log)
{
    /// <summary>
    /// The highest ballot that the replica may have promised before this process started, to any node. Null while the
    /// store is still counting its rows.
    /// </summary>
    private Ballot? _promisedBeforeStart;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var due = Ballot.None;
        while (!cancellation.IsCancellationRequested)
        {
            _promisedBeforeStart ??= (HandoverScan.Highest(replica.Store) as PeerReply.Highest)?.Of.Ballot;
            due = absent.Find().ToArray().Select(SealAbove).Append(due).Max();
            var state = replica.Store.State;

            // A seal that a peer has asked for counts too, since every majority must include a reconciled replica. So
            // does one that this node has missed.
            var seal = replicas.Links.Where(link => link.IsVoting)
                .Select(link => link.Status?.Reconciled ?? Ballot.None).Append(due).Append(state.Seal).Max();
            if (seal > state.Reconciled && catchUp.MayBeSealed && await TryReconcileAsync(seal, cancellation))
                Log.Reconciled(log, replicas.Self, seal.Counter);
            await clock.PauseAsync(clock.Timing.Ping, cancellation);
        }
    }

    /// <summary>
    /// The lowest seal that ends the terms which this replica has promised to a node; none if there are no such terms.
    /// Each term has a majority of promises, so the survivors together end all of them.
    /// </summary>
    private Ballot SealAbove(NodeId node)
    {
        var highest = Math.Max(replica.Prepared.HighestCounterOf(node), _promisedBeforeStart?.Counter ?? 0);
        return highest == 0 ? Ballot.None : new Ballot(highest, node, Boot: 0, Seq: 0).Seal();
    }

    private async Task<bool> TryReconcileAsync(Ballot seal, CancellationToken cancellation)
    {
        var quorum = replicas.Quorum;

        // The new voters may already be choosing entries alone, under ballots that a majority of the old ones has
        // never seen.
        if (quorum.IsJoint || !role.HasVote) return false;
        var links = replicas.LinksOf(quorum);
        var peers = links.Skip(1).Where(link => link.IsVoting && !replicas.Avoids(link)).ToArray();
        if (!IsMajority(peers)) return false;
        var request = new Request.Seal(terms.Epoch, seal, Revision: 0);
        var copied = await Task.WhenAll(peers.Select(peer => SealAndCopyAsync(peer, request, quorum, cancellation)));

        // An entry that is chosen below the seal is on one of these replicas. With fewer, it could be missed here, and
        // this replica would later rule out an acknowledged write.
        var sealedPeers = peers.Where((_, i) => copied[i]).ToArray();
        if (!IsMajority(sealedPeers)) return false;

        // This replica stores the seal last, or it would refuse the entries that it has yet to copy.
        if (!await ConfirmsAsync(links[0], request, quorum)) return false;

        // Once this replica is reconciled as far as a peer, that peer no longer rules out its failed writes.
        foreach (var peer in sealedPeers)
            if (!await stranded.RepairAsync(peer, replica.Store.State.Reconciled, quorum))
                return false;
        return await ConfirmsAsync(links[0], new Request.Reconcile(request.Epoch, seal), quorum);

        bool IsMajority(IEnumerable<IReplicaLink> others) =>
            quorum.IsMet(NodeSet.Of(others.Select(link => link.Node)).With(replicas.Self));
    }

    /// <summary>Has a peer promise the seal, and then catches up with everything that it had stored before.</summary>
    private async Task<bool> SealAndCopyAsync(
        IReplicaLink peer, Request.Seal seal, Quorum quorum, CancellationToken cancellation)
    {
        if (catchUp.For(peer.Node) is not { } copy) return false;
        if (!await ConfirmsAsync(peer, seal, quorum)) return false;
        if (!await copy.AwaitCopyAsync(cancellation)) return false;

        // A clear at the peer may have removed entries before they were copied. It may also never reach a majority.
        return await ConfirmsAsync(peer, new Request.InstallEpoch(seal.Epoch), quorum);
    }

    /// <summary>Whether a replica carries out the request, in its clear epoch and the quorum's configuration.</summary>
    private async Task<bool> ConfirmsAsync(IReplicaLink link, Request request, Quorum quorum)
    {
        var asked = new PeerRequest.Protocol(request) { ConfigurationEpoch = quorum.ConfigurationEpoch };
        return (await link.AskAsync(asked, replicas)).ToReply() is Reply.CurrentEpoch;
    }
}
