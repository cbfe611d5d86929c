using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.CommandException;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Runs one command on keys in the cheapest atomic way: as a single change, a compare-and-set or a transaction. A
/// command that is too large to be atomic is refused.
/// </summary>
internal static class StepRunner
{
    public static ValueTask<RespReply> RunAsync(RedisCall call) => call.Command switch
    {
        { Step: { } step, Combine: null } => RunAsync(call, 0, step(call, 0)),
        { Combine: not null } when call.Keys.Length == 1 => RunOnOnlyKeyAsync(call),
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
        var tooLarge = (ended.Refusal as Refusal.TooManyKeys)?.Message ?? (ended.Value as Outcome.TooLong)?.Reason;
        if (tooLarge is not null)
            throw call.Queued is null
                ? BeyondLimits(call.Command.Name.ToUpperInvariant(), $"{tooLarge} Send fewer keys in one command.")
                : TransactionState.TooLarge(tooLarge);
        // Full disks have no room for transaction locks, but they do accept the delete of one key.
        if (ended.Value is Outcome.InsufficientStorage && call.Command.OnlyDeletes)
            ended = new Outcome.InsufficientStorage(
                "The disks are too full to delete several keys atomically: delete one key per command.");
        Checked(ended);
        return run.Postponed ?? run.Replies[0];
    }

    private static async ValueTask<RespReply> RunOnOnlyKeyAsync(RedisCall call) =>
        call.Command.Combine!([await RunAsync(call, 0, call.Command.Step!(call, 0))]);

    private static async ValueTask<RespReply> RunAsync(RedisCall call, int index, KeyStep step)
    {
        var (key, mayWrite) = (call.Keys[index], call.Command.Role != Role.Read);
        if (call.Command.Settles?.Invoke(call) is true)
            Checked(await call.Node.Engine.GetAsync(call.Caller, key, Consistency.Settled, CancellationToken.None));
        if (step.Shortcut is { } change
            && Checked(await call.Node.Engine.ChangeAsync(call.Caller, key, change, CancellationToken.None))
                is (Outcome.Committed or Outcome.ConditionFailed) and var decided)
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
}
