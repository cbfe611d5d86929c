using Microsoft.Extensions.Logging;
using OrleansKv.Backups;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Writes one backup per interval to the node's backup folder. The files are its only state, so a restart changes
/// nothing, and nodes that share a folder make one backup together. No node is elected to make the backups, because
/// nodes with separate folders would then have gaps.
/// </summary>
/// <param name="clearEpoch">Returns a number that increases with each clear of the store.</param>
/// <param name="completed">Called after each backup.</param>
internal sealed class BackupSchedule(
    NodeOptions node, StoreEngine engine, ILogger log, Func<long> clearEpoch, Func<Task> completed)
{
    private static readonly Caller Self = new(Grant.Everything("the backup schedule"), FrontEndRules.Default);

    private readonly TimeProvider _time = engine.Time;
    private readonly long _started = engine.Time.GetTimestamp();
    private readonly TimeSpan _interval = TimeSpan.FromSeconds(node.Backup.IntervalSeconds);
    private volatile BackupScheduleStatus _status = new(node.Backup.IntervalSeconds, null, null);
    private TimeSpan _retryAt;
    private BackupFolder? _folder;
    private BackupHeader? _newest;

    /// <summary>A backup interval, and how many of the backups made in it were deleted or damaged.</summary>
    private (DateTimeOffset Interval, int Count) _losses;

    public BackupScheduleStatus Status => _status;

    /// <summary>
    /// Whether a whole interval has passed without a backup. An extra minute of slack avoids false alarms with short
    /// intervals.
    /// </summary>
    public bool IsOverdue => (_time.GetUtcNow() - _status.Newest ?? Uptime) > (2 * _interval) + TimeSpan.FromMinutes(1);

    private TimeSpan Uptime => _time.GetElapsedTime(_started);

    /// <summary>Makes a backup if one is due.</summary>
    /// <param name="awaitTurn">Lets other nodes that share the folder begin first.</param>
    public async Task TickAsync(Guid cluster, Func<Task> awaitTurn, CancellationToken stop)
    {
        var (now, began) = (_time.GetUtcNow().ToUnixTimeSeconds(), Uptime);
        var due = DateTimeOffset.FromUnixTimeSeconds(now - (now % node.Backup.IntervalSeconds));
        if (began < _retryAt) return;
        var folder = _folder ??= new(node, cluster, clearEpoch, _time);
        try
        {
            if (IsDone() && await folder.IsIntactAsync(_newest!, stop)) return;
            if (IsDone() && !MayReplace(folder, due)) return;
            folder.Prepare();
            if (!await NeedsAsync()) return;
            await awaitTurn();
            began = Uptime;
            if (await NeedsAsync()) await BackUpAsync(folder, cluster, due, stop);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            var problem = e.Message.TrimEnd('.');
            if (problem != _status.Problem) Log.BackupFailed(log, node.Node, problem);
            _status = _status with { Problem = problem };
            _retryAt = Uptime + PauseAfter(Uptime - began);
        }

        bool IsDone() => _newest?.Started >= due && _newest.Started < due + _interval;

        async Task<bool> NeedsAsync()
        {
            var isBusy = folder.IsBusy; // first: the other node may finish in between
            _newest = await folder.NewestAsync(due + _interval, stop);
            _status = _status with { Newest = _newest?.Started, Problem = IsDone() ? null : _status.Problem };
            return !IsDone() && !isBusy;
        }
    }

    /// <summary>
    /// Records that this interval's backup is lost, and returns whether to replace it immediately. Each further loss
    /// doubles the pause before the next one, because a program may be moving every backup elsewhere.
    /// </summary>
    private bool MayReplace(BackupFolder folder, DateTimeOffset due)
    {
        var path = folder.PathOf(_newest!);
        Log.BackupLost(log, path);
        (_newest, _losses) = (null, (due, _losses.Interval == due ? _losses.Count + 1 : 1));
        _status = _status with { Newest = null, Problem = $"{path} was deleted or damaged" };
        var untilNext = due + _interval - _time.GetUtcNow();
        _retryAt = Uptime + TimeSpan.FromSeconds(Math.Min(Math.Pow(2, _losses.Count - 1) - 1, untilNext.TotalSeconds));
        return _losses.Count == 1;
    }

    /// <summary>
    /// The pause after a failed backup. It grows with the attempt's duration, so that attempts that fail late, as on a
    /// disk that is too small, do not keep the cluster busy.
    /// </summary>
    private static TimeSpan PauseAfter(TimeSpan attempt) =>
        TimeSpan.FromSeconds(Math.Clamp(5 * attempt.TotalSeconds, 10, 600));

    private async Task BackUpAsync(BackupFolder folder, Guid cluster, DateTimeOffset due, CancellationToken stop)
    {
        var backup = await folder.AddAsync(to => engine.BackupAsync(Self, to, cluster, true, stop), due, stop);
        if (backup is null) return;
        var path = folder.PathOf(backup);
        Log.BackedUp(log, node.Node, backup.Totals.Keys, path);
        (_newest, _status) = (backup, _status with { Newest = backup.Started, Problem = null });
        await completed();
        await folder.PruneAsync(backup, stop);
        foreach (var ahead in folder.DatedAfter(backup.Started + _interval)) Log.BackupAhead(log, ahead);
    }
}
