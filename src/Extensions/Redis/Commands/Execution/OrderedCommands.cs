using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Makes a connection's commands take effect in the order sent. One round trip per command would be too slow for
/// clients that multiplex one connection, so consecutive waiting commands (a run) form one transaction. Since that is
/// atomic, no client can see them out of order.
/// </summary>
/// <remarks>
/// If a run on many keys conflicts with a transaction, its commands run one by one. Committing such runs in groups
/// causes constant conflicts, which halves the rate when each writes 16 of 1,000 keys.
/// </remarks>
/// <param name="runAlone">Carries out a command by itself.</param>
/// <param name="end">Takes the reply of a command.</param>
internal sealed class OrderedCommands(
    Func<RedisCall, ValueTask<RespReply>> runAlone, Action<RedisCall, RespReply> end)
{
    /// <summary>The fewest commands worth combining into a transaction, which takes two round trips.</summary>
    private const int ShortestRun = 3;

    /// <summary>
    /// The number of consecutive reads that are split off into a read-only transaction, which needs no locks.
    /// </summary>
    private const int ManyReads = 8;

    /// <summary>
    /// How many commands run one by one after a combined run has failed to commit. It doubles with each further
    /// failure.
    /// </summary>
    private const int FirstPenalty = 32;

    private const int HighestPenalty = 4096;

    private readonly Lock _gate = new();
    private readonly List<RedisCall> _waiting = [];
    private bool _isRunning;
    private int _penalty;
    private int _oneByOne;

    public void Add(RedisCall call)
    {
        lock (_gate) _waiting.Add(call);
    }

    /// <summary>Starts running the waiting commands, unless that is already under way.</summary>
    /// <returns>
    /// A task that completes when the queue is drained; already complete if this call started nothing.
    /// </returns>
    public Task StartAsync()
    {
        lock (_gate)
        {
            if (_isRunning || _waiting.Count == 0) return Task.CompletedTask;
            _isRunning = true;
        }
        return RunAllAsync();
    }

    /// <summary>
    /// Whether a command can share a transaction with the first of a run. An EXEC with watched keys cannot, because it
    /// must compare their stored versions.
    /// </summary>
    private static bool MayJoin(RedisCall call, RedisCall first) =>
        call.Command.Run is null && call.Queued is not { Watched.Count: > 0 }
        && call.Command.Settles?.Invoke(call) is not true && ReferenceEquals(call.Caller.Grant, first.Caller.Grant);

    private async Task RunAllAsync()
    {
        while (NextRun() is { } run)
        {
            if (run is [var only]) end(only, await runAlone(only));
            else if (run[0].Command.Run is not null) await PublishAsync(run);
            else if (await RunTogetherAsync(run) is var done && done < run.Length)
                lock (_gate)
                    _waiting.InsertRange(0, run[done..]);
        }
    }

    /// <summary>
    /// Runs consecutive PUBLISH commands concurrently. Their messages still arrive in the order in which they were
    /// started.
    /// </summary>
    private async Task PublishAsync(RedisCall[] run)
    {
        var started = Array.ConvertAll(run, call => runAlone(call).AsTask());
        foreach (var (call, reply) in run.Zip(started)) end(call, await reply);
    }

    /// <returns>How many of the commands have ended.</returns>
    private async ValueTask<int> RunTogetherAsync(RedisCall[] run)
    {
        var replies = await CommandRun.TryAsync(run);
        _penalty = replies is null ? Math.Clamp(2 * _penalty, FirstPenalty, HighestPenalty) : _penalty * 3 / 4;
        // If the run stopped at its first command, run that one alone: it needs more time or memory than it gets in a
        // run.
        _oneByOne = replies is null ? _penalty : replies.Count == 0 ? 1 : 0;
        foreach (var (call, reply) in run.Zip(replies ?? [])) end(call, reply);
        return replies?.Count ?? 0;
    }

    private RedisCall[]? NextRun()
    {
        lock (_gate)
        {
            if (!(_isRunning = _waiting.Count > 0)) return null;
            var length = ChannelCommands.Publishes(_waiting[0])
                ? _waiting.Take(RedisLimits.Window).TakeWhile(ChannelCommands.Publishes).Count()
                : _waiting.Count >= ShortestRun && _oneByOne == 0 && LengthOfRun() is >= ShortestRun and var joined
                    ? joined
                    : 1;
            _oneByOne = Math.Max(_oneByOne - 1, 0);
            RedisCall[] run = [.. _waiting.Take(length)];
            _waiting.RemoveRange(0, length);
            return run;
        }
    }

    /// <summary>
    /// Whether the command rewrites a key of the run that may keep a history. It cannot join then: a run stores one
    /// revision per key, but a history must show each command's value.
    /// </summary>
    /// <param name="written">The keys that the run writes so far; those of the call are added.</param>
    private static bool HidesRevision(RedisCall call, HashSet<Key> written)
    {
        if (!call.Writes) return false;
        if (call.Keys.Any(key => written.Contains(key) && call.Node.Engine.MayKeepHistory(call.Caller, key)))
            return true;
        written.UnionWith(call.Keys);
        return false;
    }

    private int LengthOfRun()
    {
        var (keys, written, bytes, reads) = (new HashSet<Key>(), new HashSet<Key>(), 0L, 0);
        foreach (var (i, call) in _waiting.Index())
        {
            keys.UnionWith(call.Keys);
            bytes += call.Writes ? call.Bytes : 0;
            if (!MayJoin(call, _waiting[0]) || keys.Count > Limits.SmallTransactionKeys || bytes > Limits.ValueBytes / 2
                || (call.Writes && reads >= ManyReads) || i == RedisLimits.Window || HidesRevision(call, written))
                return i;
            reads = call.Writes ? 0 : reads + 1;
            if (reads == ManyReads && reads <= i) return i + 1 - reads;
        }
        return _waiting.Count;
    }
}
