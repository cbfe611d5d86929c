using System.Collections.Immutable;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Background;

/// <summary>Runs the catch-up from every peer, as soon as the disk of the peer is known.</summary>
internal sealed class CatchUpService(
    ImmutableArray<PeerLink> links, Replica replica, QuorumOperations store, ClusterContext cluster,
    Voters voters, CatchUpPace pace)
{
    private readonly PeerCatchUp?[] _peers = new PeerCatchUp?[links.Length];

    /// <summary>The catch-up from this peer; null while it has not started.</summary>
    public PeerCatchUp? For(NodeId node)
    {
        for (var i = 0; i < links.Length; i++)
            if (links[i].Node == node)
                return _peers[i];
        return null;
    }

    /// <summary>
    /// Whether this replica has everything that the reachable peers had stored one interval ago. Nothing is known of an
    /// unreachable peer.
    /// </summary>
    public bool IsCaughtUp
    {
        get
        {
            for (var i = 0; i < links.Length; i++)
                if (links[i].IsReachable && _peers[i] is not { IsCaughtUp: true })
                    return false;
            return true;
        }
    }

    public Task RunAsync(CancellationToken cancellation) =>
        Task.WhenAll(Enumerable.Range(0, links.Length).Select(i => RunAsync(i, cancellation)));

    private async Task RunAsync(int index, CancellationToken cancellation)
    {
        var link = links[index];
        while (!cancellation.IsCancellationRequested)
        {
            if (voters.HasVote && voters.VotingDisk(link.Node) is { } disk)
            {
                var peer = new PeerCatchUp(link, disk, () => link.Status, replica, store.RepairAsync, cluster, pace);
                _peers[index] = peer;
                await peer.RunAsync(() => voters.VotingDisk(link.Node) is not { } now || now == disk, cancellation);
            }
            await cluster.PauseAsync(cluster.Timing.Ping, cancellation);
        }
    }
}

/// <summary>
/// Bounds what catch-up and the filling of a new disk take from clients: so many records per second, from all
/// peers together. Records that this node has already cost a sixteenth.
/// </summary>
/// <param name="recordsPerSecond">0: no bound.</param>
internal sealed class CatchUpPace(int recordsPerSecond, TimeProvider time)
{
    /// <summary>Each full 16 KiB of a value counts as one more record.</summary>
    private const int RecordBytes = 16 * 1024;

    /// <summary>To compare a row costs a lookup here; to fetch its record, a request and a commit.</summary>
    private const double RowsPerRecord = 16;

    /// <summary>
    /// The burst, in seconds of records: a node that missed little is not delayed.
    /// </summary>
    private const double Burst = 1;

    private readonly Lock _gate = new();
    private double _debt; // seconds
    private long _paidAt = time.GetTimestamp();
    private long _bytes;

    /// <summary>Bytes of the values that were fetched since the start of the process.</summary>
    public long FetchedBytes => Volatile.Read(ref _bytes);

    /// <summary>Counts what was done.</summary>
    /// <param name="examined">Rows of which this node may have the record already.</param>
    /// <param name="fetched">Records that it did not have.</param>
    /// <param name="bytes">Of their values.</param>
    /// <param name="factor">How many times the usual rate is allowed now.</param>
    /// <returns>Milliseconds to wait before the next records; 0: none.</returns>
    public int After(int examined, int fetched, long bytes, double factor)
    {
        lock (_gate)
        {
            _bytes += bytes;
            if (recordsPerSecond == 0) return 0;
            var now = time.GetTimestamp();
            _debt = Math.Max(0, _debt - time.GetElapsedTime(_paidAt, now).TotalSeconds);
            _paidAt = now;
            _debt += (fetched + (bytes / RecordBytes) + (examined / RowsPerRecord)) / (recordsPerSecond * factor);
            return (int)(Math.Max(0, _debt - Burst) * 1000);
        }
    }
}
