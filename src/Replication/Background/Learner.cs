using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Fills the new disk of this node from all voters, and then asks for its vote (rule R43). Can be interrupted at any
/// time: it continues at the last position that was stored.
/// </summary>
internal sealed class Learner(
    ImmutableArray<PeerLink> links, Replica replica, ClusterContext cluster, Voters voters,
    CatchUpPace pace)
{
    private readonly Dictionary<(NodeId, Guid), PeerCatchUp> _copies = [];

    /// <summary>When the first attempt of this process began; 0 before.</summary>
    private long _began;

    /// <summary>The records that the disk had then.</summary>
    private long _before;

    /// <summary>Why the last attempt did not succeed; null if nothing is known to be wrong.</summary>
    public string? Problem { get; private set; }

    /// <summary>How far the disk is filled; null when it is not being filled.</summary>
    public FillStatus? Status
    {
        get
        {
            if (voters.Filling is not { } filling) return null;
            var records = replica.Store.Count;
            var (copied, left) = (records - Volatile.Read(ref _before), filling.Voters.Max(Remaining));
            var seconds = cluster.Time.GetElapsedTime(Volatile.Read(ref _began)).TotalSeconds;
            return new(records, pace.FetchedBytes, left, copied <= 0 ? null : left * seconds / copied);
        }
    }

    /// <summary>The copy from this voter; null while it has not started.</summary>
    public PeerCatchUp? For(NodeId node)
    {
        lock (_copies) return _copies.Values.FirstOrDefault(copy => copy.Peer == node);
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            if (voters.Filling is { } filling)
            {
                if (_began == 0)
                {
                    Volatile.Write(ref _before, replica.Store.Count);
                    Volatile.Write(ref _began, cluster.Time.GetTimestamp());
                }
                try
                {
                    Problem = await FillAsync(filling, cancellation);
                }
                catch (OperationCanceledException)
                {
                    return; // the node stops
                }
            }
            else Problem = null;
            await cluster.PauseAsync(cluster.Timing.CatchUp, cancellation);
        }
    }

    /// <summary>
    /// Records that the voter has and this disk has not. Changes of keys that it has are not counted: they are few, or
    /// change again and again.
    /// </summary>
    private long? Remaining(Voter voter)
    {
        if (Link(voter.Node).Status is not { } known) return null;
        var missing = Math.Max(0, known.Keys - (replica.Store.Keys ?? replica.Store.Count));
        return Math.Min(missing, For(voter.Node)?.Lag ?? missing);
    }

    /// <returns>Why it did not succeed; null if this disk has its vote.</returns>
    private async Task<string?> FillAsync(ClusterConfiguration filling, CancellationToken cancellation)
    {
        var points = await Task.WhenAll(filling.Voters.Select(voter => CopyAsync(voter, cancellation)));
        if (points.FirstOrDefault(point => point is not CopyOutcome.Copied) is CopyOutcome.Failed failed)
            return failed.Reason;
        var copied = points.Cast<CopyOutcome.Copied>().Select(point => point.Point).ToArray();
        Request[] last =
        [
            new Request.RaiseFloor(copied.Max(point => point.Revision)),
            new Request.InstallEpoch(copied.Max(point => point.Epoch)),
        ];
        foreach (var request in last)
            if (await replica.HandleAsync(request, filling.ConfigurationEpoch)
                is not (Reply.CurrentEpoch or Reply.StaleEpoch))
                return "This replica does not store anything at present.";
        var coordinator = Link(Reconfiguration.Coordinator(filling, cluster.Self));
        var admit = new PeerRequest.Reconfigure(cluster.Self, replica.Store.Identity.DiskId);
        return await coordinator.AskAsync(admit).WaitAsync(cancellation) switch
        {
            PeerReply.Reconfigured { Refusal: var refusal } => refusal,
            _ => $"{coordinator.Node} does not answer.",
        };
    }

    /// <summary>
    /// Copies everything that the voter holds. Its revision floor is asked for afterwards: what it has erased
    /// meanwhile is in the floor, and what it had not erased before was copied.
    /// </summary>
    private async Task<CopyOutcome> CopyAsync(Voter voter, CancellationToken cancellation)
    {
        var link = Link(voter.Node);
        var unreachable = new CopyOutcome.Failed(
            replica.Store.Room >= DiskRoom.Full ? "this disk is full" : $"{voter.Node} does not answer.");
        if (await AskPointAsync(link, cancellation) is not { } before) return unreachable;
        if (!await Copy(voter, link).TryCopyAsync(before.Epoch, cancellation)) return unreachable;
        if (await AskPointAsync(link, cancellation) is not { } after) return unreachable;
        return after.IsTidy
            ? new CopyOutcome.Copied(after)
            : new CopyOutcome.Failed($"{voter.Node} has not erased all rows of older clear epochs yet.");
    }

    private PeerCatchUp Copy(Voter voter, PeerLink link)
    {
        lock (_copies)
        {
            if (!_copies.TryGetValue((voter.Node, voter.DiskId), out var copy))
                _copies[(voter.Node, voter.DiskId)] = copy = new(
                    link, voter.DiskId, () => link.Status, replica, _ => Task.FromResult(false), cluster,
                    pace);
            return copy;
        }
    }

    private PeerLink Link(NodeId node) => links.First(link => link.Node == node);

    private async Task<PeerReply.CopyPoint?> AskPointAsync(PeerLink link, CancellationToken cancellation) =>
        await link.AskAsync(PeerRequest.AskCopyPoint.Instance).WaitAsync(cancellation) as PeerReply.CopyPoint;

    private abstract record CopyOutcome
    {
        public sealed record Copied(PeerReply.CopyPoint Point) : CopyOutcome;

        public sealed record Failed(string Reason) : CopyOutcome;
    }
}
