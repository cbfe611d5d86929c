using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Runs the jobs that pass over the rows of this replica: counting them after a start, and erasing cleared and deleted
/// keys. Each has a loop of its own, so that a long pass or a slow voter holds up no other.
/// </summary>
internal sealed class RowUpkeep(
    Replica replica, Eraser eraser, INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock,
    ILogger log)
{
    /// <summary>Milliseconds between two pages of a job that blocks other work.</summary>
    private const int ShortPause = 1;

    /// <summary>Milliseconds between two pages for which every row is read from the disk.</summary>
    private const int ReadingPause = 50;

    /// <summary>Milliseconds between two checks while a job has nothing to do.</summary>
    private const int IdlePause = 1000;

    private readonly ClearedRowEraser _cleared = new(replica.Store, replicas, terms);
    private readonly LogThrottle _throttle = new(clock.Time);

    /// <summary>Whether no row of an older clear epoch is left.</summary>
    public bool HasErasedCleared => _cleared.IsDone;

    public Task RunAsync(LoopRunner loops, CancellationToken cancellation)
    {
        return Task.WhenAll(
            LoopAsync("counting its keys", () => Task.FromResult(Count())),
            LoopAsync("erasing cleared keys", EraseClearedAsync),
            LoopAsync("erasing deleted keys", async () => await eraser.StepAsync() ? ShortPause : IdlePause));

        Task LoopAsync(string activity, Func<Task<int>> step) =>
            loops.RunAsync(activity, stop => RepeatAsync(step, stop), cancellation);
    }

    private int Count()
    {
        if (!replica.Store.WarmUpStep()) return IdlePause;
        // A handover waits until the rows are counted (rule R74).
        return replicas.Quorum.IsJoint && replica.Store.HighestOfAll is null ? ShortPause : ReadingPause;
    }

    private async Task<int> EraseClearedAsync()
    {
        if (!await _cleared.WalkAsync()) return IdlePause;
        // Peers cannot prepare their shares until this pass ends (rule R58). It reads few rows once keys are counted.
        return _cleared.IsErasing || replica.Store.Keys is not null ? ShortPause : ReadingPause;
    }

    /// <summary>Runs one job in a loop until the node stops. It idles while the disk has no vote.</summary>
    /// <param name="step">Handles one page, and returns the pause before the next.</param>
    private async Task RepeatAsync(Func<Task<int>> step, CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            var pause = IdlePause;
            try
            {
                if (role.HasVote) pause = await step().WaitAsync(cancellation);
            }
            catch (IOException e) when (e is not StoreException && !cancellation.IsCancellationRequested)
            {
                if (_throttle.IsDue(e.Message)) Log.ErasingFailed(log, replicas.Self, e.Message);
            }
            await clock.PauseAsync(pause, cancellation);
        }
    }
}
