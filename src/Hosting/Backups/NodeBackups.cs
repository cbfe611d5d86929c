using System.Buffers.Binary;
using Microsoft.Extensions.Logging;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Runs the node's backup schedule, and tracks when the cluster was last backed up, automatically or by hand. That time
/// is stored in a system key, so all nodes show it, even after a restart.
/// </summary>
internal sealed class NodeBackups
{
    /// <summary>
    /// The system key that holds the time of the last backup: Unix milliseconds in 8 bytes, little-endian.
    /// </summary>
    private const string LastKey = "membership/.backup";

    private const int TickMilliseconds = 1000;

    /// <summary>
    /// The age at which the last backup counts as overdue on a node without a schedule: a week and a day.
    /// </summary>
    private static readonly TimeSpan Forgotten = TimeSpan.FromSeconds(BackupOptions.LongestSeconds + (24 * 3600));

    private readonly NodeOptions _options;
    private readonly ReplicaHost _replica;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly BackupSchedule? _schedule;

    /// <summary>
    /// The time of the last backup as stored in the system key, and a time that has yet to be stored there. Both are
    /// Unix milliseconds, or 0 for none.
    /// </summary>
    private long _stored, _unsaved;

    public NodeBackups(NodeOptions options, ReplicaHost replica, StoreEngine engine, ILogger log)
    {
        (_options, _replica, _time, _log) = (options, replica, engine.Time, log);
        if (options.Backup.Folder is { Length: > 0 })
            _schedule = new(options, engine, log, () => replica.Status.ClearEpoch, RecordAsync);
    }

    /// <summary>
    /// The state of the backups; null on a removed node, which neither makes backups nor learns of any.
    /// </summary>
    public BackupStatus? Status => _replica.IsRemoved
        ? null
        : new(Last, _schedule?.IsOverdue ?? IsLastForgotten, _schedule?.Status);

    /// <summary>
    /// Whether the last backup is too old, or is dated far in the future. Such a date came from a wrong clock, and must
    /// not hide that backups have stopped.
    /// </summary>
    private bool IsLastForgotten => _time.GetUtcNow() - Last > Forgotten
        || Last?.ToUnixTimeMilliseconds() - _replica.StoreTime.Median.Latest > Forgotten.TotalMilliseconds;

    private DateTimeOffset? Last => Math.Max(Volatile.Read(ref _stored), Volatile.Read(ref _unsaved)) is > 0 and var at
        ? DateTimeOffset.FromUnixTimeMilliseconds(at)
        : null;

    /// <summary>Notes a backup that a client or the application has completed.</summary>
    public Task ReportAsync(Caller caller, long keys)
    {
        var scope = caller.Application is { } name ? $"the application {name}" : "the store";
        Log.BackupReported(_log, keys, scope, caller.Grant.Holder);
        return caller.Application is null ? RecordAsync() : Task.CompletedTask;
    }

    /// <summary>Makes the scheduled backups and keeps the time of the last backup up to date, until canceled.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        LoopAsync("sharing the time of the last backup", ShareAsync, stop),
        _schedule is null ? Task.CompletedTask : LoopAsync("making backups", () => TickAsync(_schedule, stop), stop));

    private Task LoopAsync(string activity, Func<Task> work, CancellationToken stop) =>
        _replica.Loops.RunAsync(activity, token => RepeatAsync(work, token), stop);

    private async Task RepeatAsync(Func<Task> work, CancellationToken stop)
    {
        // Not a PeriodicTimer: if its constructor runs out of memory, its finalizer ends the process.
        while (true)
        {
            await Task.Run(work, stop);
            await Task.Delay(SharedTick.Align(TickMilliseconds, _time), _time, stop);
        }
    }

    private Task TickAsync(BackupSchedule schedule, CancellationToken stop)
    {
        if (_replica is not { IsReady: true, ClusterId: { } cluster }) return Task.CompletedTask;
        // For a moment after this node's clock was set, the time of the store reads as 1970.
        if (!_replica.StoreTime.Median.IsKnown) return Task.CompletedTask;
        var place = 1 + Array.IndexOf(_replica.Members.ToArray(), _options.Node);
        var turn = TimeSpan.FromSeconds(place * Math.Min(0.5, _options.Backup.IntervalSeconds / 20.0));
        return schedule.TickAsync(cluster, () => Task.Delay(turn, _time, stop), stop);
    }

    private Task RecordAsync()
    {
        Volatile.Write(ref _unsaved, _time.GetUtcNow().ToUnixTimeMilliseconds());
        return ShareAsync();
    }

    private async Task ShareAsync()
    {
        var stored = _replica.SystemKeys.Peek(LastKey) is { Bytes: { Length: sizeof(long) } found }
            ? BinaryPrimitives.ReadInt64LittleEndian(found.Span)
            : 0;
        Volatile.Write(ref _stored, stored);
        var unsaved = Volatile.Read(ref _unsaved);
        if (unsaved == 0) return;
        // A time in the future came from a wrong clock, and is replaced.
        if (stored >= unsaved && (stored == unsaved || stored <= _time.GetUtcNow().ToUnixTimeMilliseconds()))
        {
            Interlocked.CompareExchange(ref _unsaved, 0, unsaved);
            return;
        }
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, unsaved);
        await _replica.SystemKeys.SetAsync(LastKey, new(bytes, Value.Binary), CancellationToken.None);
    }
}
