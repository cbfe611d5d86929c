using OrleansKv.Api;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Hosting.Backups;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Hosting;

/// <summary>
/// Gives the API a node's status and its administrative operations. The node is ready when its replica can serve.
/// </summary>
internal class ReplicaView(ReplicaHost host, StoreEngine engine, NodeBackups backups) : IClusterView, IClusterControl
{
    /// <summary>The timeout of a request to change the voters: shorter than clients wait for an answer.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a reading of the process' memory is reused. Taking one costs more than a get.</summary>
    private static readonly TimeSpan MemoryAge = TimeSpan.FromMilliseconds(250);

    private readonly long _start = engine.Time.GetTimestamp();
    private volatile MemoryReading? _memory;

    public virtual bool IsReady => host.IsReady;

    public virtual ClusterStatus Status => host.Status.OrProblem(ProblemCodes.RestoreUnfinished, Restoring) with
    {
        DataId = engine.PreferredDataId(application: null)?.ToString("N"),
        Backup = backups.Status,
        Process = new(
            Environment.ProcessId, engine.Time.GetElapsedTime(_start).TotalSeconds, MemoryBytes(),
            engine.Admission.Served, OwnedShare: null,
            host.Proposers.Grains is null ? null : host.Proposers.Cache.Grains),
    };

    private string? Restoring =>
        host.Store.Restores?.Known.Unfinished is [var first, ..] ? first.Describe().TrimEnd('.') : null;

    public async Task<ControlFailure?> ReplaceDiskAsync(NodeId node) =>
        FailureOf(await host.ChangeVotersAsync(new(Replace: NodeSet.Of(node)), ChangeTimeout));

    public async Task<ControlFailure?> ChangeNodesAsync(
        IReadOnlyCollection<NodeId> add, IReadOnlyCollection<NodeId> remove)
    {
        BeforeChange();
        var change = new VoterChange(NodeSet.Of(add), NodeSet.Of(remove), Replace: default);
        return FailureOf(await host.ChangeVotersAsync(change, ChangeTimeout));
    }

    public async Task<ControlFailure?> CancelChangeAsync() => FailureOf(await host.CancelChangeAsync(ChangeTimeout));

    public string? Verify(long bytesPerSecond) => host.Verify(bytesPerSecond);

    public Task ReportBackupAsync(Caller caller, long keys) => backups.ReportAsync(caller, keys);

    protected virtual void BeforeChange()
    {
    }

    private long MemoryBytes()
    {
        var reading = _memory;
        if (reading is null || engine.Time.GetElapsedTime(reading.At) >= MemoryAge)
            _memory = reading = new(Environment.WorkingSet, engine.Time.GetTimestamp());
        return reading.Bytes;
    }

    private sealed record MemoryReading(long Bytes, long At);

    private static ControlFailure? FailureOf(VoterChangeResult result) =>
        result.Refusal is { } reason ? new(reason, result.IsUndecided) : null;
}
