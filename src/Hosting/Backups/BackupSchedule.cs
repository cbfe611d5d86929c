using Microsoft.Extensions.Logging;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Gives the node's backup folder a backup in each interval. The files are its only state, so a restart changes
/// nothing, no node depends on another, and nodes that share a folder make one backup together.
/// </summary>
/// <param name="completed">Called after each backup.</param>
internal sealed class BackupSchedule(NodeOptions node, StoreEngine engine, ILogger log, Func<Task> completed)
{
    private static readonly Caller Self = new(Grant.Everything("the backup schedule"), DoorRules.Default);

    private readonly TimeProvider _time = engine.Time;
    private readonly long _started = engine.Time.GetTimestamp();
    private readonly TimeSpan _interval = TimeSpan.FromSeconds(node.Backup.IntervalSeconds);
    private volatile BackupScheduleStatus _status = new(node.Backup.IntervalSeconds, null, null);
    private TimeSpan _retryAt;

    public BackupScheduleStatus Status => _status;

    /// <summary>A whole interval has passed without a backup; the minute is for short intervals.</summary>
    public bool IsOverdue => (_time.GetUtcNow() - _status.Newest ?? Uptime) > (2 * _interval) + TimeSpan.FromMinutes(1);

    private TimeSpan Uptime => _time.GetElapsedTime(_started);

    /// <summary>Makes a backup if one is due.</summary>
    /// <param name="awaitTurn">Lets other nodes that share the folder begin first.</param>
    public async Task TickAsync(Guid cluster, Func<Task> awaitTurn, CancellationToken stop)
    {
        var (now, began) = (_time.GetUtcNow().ToUnixTimeSeconds(), Uptime);
        var due = DateTimeOffset.FromUnixTimeSeconds(now - (now % node.Backup.IntervalSeconds));
        if (IsDone() || began < _retryAt) return;
        try
        {
            var folder = new BackupFolder(node, cluster, _time);
            folder.Prepare();
            if (!Needs(folder)) return;
            await awaitTurn();
            began = Uptime;
            if (Needs(folder)) await BackUpAsync(folder, cluster, due, stop);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            var problem = e.Message.TrimEnd('.');
            if (problem != _status.Problem) Log.BackupFailed(log, node.Node, problem);
            _status = _status with { Problem = problem };
            _retryAt = Uptime + PauseAfter(Uptime - began);
        }

        bool IsDone() => _status.Newest >= due && _status.Newest < due + _interval;

        bool Needs(BackupFolder folder)
        {
            var isBusy = folder.IsBusy; // first: the other node may finish in between
            if (folder.Before(due + _interval) is [var newest, ..]) _status = _status with { Newest = newest.Started };
            if (IsDone()) _status = _status with { Problem = null };
            return !IsDone() && !isBusy;
        }
    }

    /// <summary>An attempt that fails late, as on a disk that is too small, must not keep the cluster busy.</summary>
    private static TimeSpan PauseAfter(TimeSpan attempt) =>
        TimeSpan.FromSeconds(Math.Clamp(5 * attempt.TotalSeconds, 10, 600));

    private async Task BackUpAsync(BackupFolder folder, Guid cluster, DateTimeOffset due, CancellationToken stop)
    {
        var backup = await folder.AddAsync(to => engine.BackupAsync(Self, to, cluster, true, stop), due, stop);
        if (backup is null) return;
        var path = folder.PathOf(backup);
        Log.BackedUp(log, node.Node, backup.Totals.Keys, path);
        if (!backup.IsSnapshot) Log.NoSnapshot(log, path);
        _status = _status with { Newest = backup.Started, Problem = null };
        await completed();
        folder.Prune(backup);
    }
}
