using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.CommandException;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Runs one command on keys in the cheapest atomic way: as a single change, a compare-and-set or a transaction. Some
/// commands are split if they cannot be one transaction.
/// </summary>
internal static class StepRunner
{
    public static ValueTask<RespReply> RunAsync(RedisCall call) => call.Command switch
    {
        { Step: { } step, Combine: null } => RunAsync(call, 0, step(call, 0)),
        { Combine: not null } when call.Keys.Length == 1 => RunEachAsync(call),
        _ => RunTogetherAsync(call),
    };

    private static async ValueTask<RespReply> RunTogetherAsync(RedisCall call)
    {
        var reply = await RunTogetherAsync(call, ScriptLimits.Quick);
        return reply.ErrorKind != ErrorKind.NeedsTime
            ? reply
            : await call.Node.LongScripts.RunAsync(() => RunTogetherAsync(call, ScriptLimits.Full)) ?? reply;
    }

    private static async ValueTask<RespReply> RunTogetherAsync(RedisCall call, ScriptLimits limits)
    {
        var run = new CommandRun([call], limits);
        var ended = await run.CommitAsync(limits == ScriptLimits.Full ? Sharing.Alone : Sharing.Usual);
        var tooLarge = (ended.Refusal as Refusal.TooManyKeys)?.Message ?? (ended.Value as WriteResult.TooLong)?.Reason;
        // A full disk cannot store transaction locks. Go key by key, so that deletes can still free space.
        if (ended.Value is WriteResult.InsufficientStorage && call.Command.Combine is not null
            && (MaySplit(call) || call.Command.OnlyDeletes))
            return await SplitAsync(call);
        // So many contended keys may never be free together, so go key by key. Overload or a missing majority is no
        // reason to give up atomicity: the client can try again.
        if (ended.Value is WriteResult.NotApplied { Cause: Cause.Contended or Cause.LockedTooLong }
            && call.Command.Combine is not null && MaySplit(call)
            && call.Keys.Distinct().Count() > Limits.SmallTransactionKeys)
            return await SplitAsync(call);
        if (tooLarge is not null)
            return call switch
            {
                { Queued.Watched.Count: > 0 } =>
                    throw TransactionState.TooLarge($"{tooLarge} With WATCH it must be atomic."),
                { Queued: not null } when MaySplit(call) => await new SplitTransaction(call).RunAsync(),
                { Queued: not null } => throw TransactionState.TooLarge(tooLarge),
                { Command.Combine: not null } when MaySplit(call) => await SplitAsync(call),
                _ => throw BeyondLimits(call.Command.Name.ToUpperInvariant(), tooLarge),
            };
        Checked(ended);
        return run.Postponed ?? run.Replies[0];
    }

    private static bool MaySplit(RedisCall call) => !call.Node.Hosting.RefusesOversize;

    private static ValueTask<RespReply> SplitAsync(RedisCall call)
    {
        call.Node.Refused.NoteSplit(call.Command.Name.ToUpperInvariant(), call.Session);
        return RunEachAsync(call);
    }

    private static async ValueTask<RespReply> RunAsync(RedisCall call, int index, KeyStep step)
    {
        var (key, mayWrite) = (call.Keys[index], call.Command.Role != Role.Read);
        if (call.Command.Settles?.Invoke(call) is true)
            Checked(await call.Node.Engine.GetAsync(call.Caller, key, Consistency.Settled, CancellationToken.None));
        if (step.Shortcut is { } change
            && Checked(await call.Node.Engine.ChangeAsync(call.Caller, key, change, CancellationToken.None))
                is (WriteResult.Committed or WriteResult.ConditionFailed) and var decided)
            return step.Reply!(decided);
        var reply = RespReply.Null; // of the last attempt; it is true only once that is committed
        Checked(await call.Node.Editor.EditAsync(call.Caller, key, draft =>
        {
            try
            {
                reply = step.OnDraft(draft);
            }
            catch (Exception e) when (RedisCall.ErrorOf(e) is { } error)
            {
                reply = error;
            }
        }, mayWrite));
        return reply;
    }

    /// <summary>
    /// Runs a command separately for each key, several at a time and not atomically. After a failure it starts no more
    /// keys, but waits for those in flight.
    /// </summary>
    private static async ValueTask<RespReply> RunEachAsync(RedisCall call)
    {
        var (stepOf, combine) = (call.Command.Step!, call.Command.Combine!);
        // Check all arguments before any key is changed. If a key is written twice, only its last write is made.
        var steps = call.Keys.Select((_, index) => (Index: index, Step: stepOf(call, index))).ToArray();
        if (call.Command.Role > Role.Read && steps.Length > 1)
            steps = [.. steps.GroupBy(one => call.Keys[one.Index], (_, same) => same.Last())];
        var writesMany = call.Command.Role > Role.Read && steps.Length > 1;
        var replies = new List<RespReply>(steps.Length);
        foreach (var chunk in steps.Chunk(RedisLimits.ParallelKeys))
        {
            var started = Array.ConvertAll(chunk, one => RunAsync(call, one.Index, one.Step).AsTask());
            try
            {
                replies.AddRange(await Task.WhenAll(started));
            }
            catch (CommandException e) when (writesMany && (replies.Count > 0 || started.Any(MayBeDone)))
            {
                throw Unknown(
                    $"Some of the keys may have been changed and others not. {SettleAdvice} "
                    + $"One failed with: {e.Message}");
            }
        }
        return combine(replies);
    }

    private static bool MayBeDone(Task change) =>
        change.Exception?.InnerException is not CommandException { Kind: not ErrorKind.Unknown };
}
