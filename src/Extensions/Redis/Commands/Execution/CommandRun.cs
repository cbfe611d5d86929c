using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Runs commands of one connection on shared in-memory copies of their keys (drafts), and commits them atomically.
/// </summary>
internal sealed class CommandRun(RedisCall[] calls, ScriptLimits limits)
{
    /// <summary>
    /// The most keys that a pipeline may write and still wait, after a conflict, to commit together with the other
    /// transactions. With more keys, nearly all such groups would conflict, and running the commands one by one is
    /// faster.
    /// </summary>
    private const int FewKeys = 4;

    private static readonly Outcome Done = new Outcome.Committed(0, false);

    private readonly RedisNode _node = calls[0].Node;
    private readonly Caller _caller = calls[0].Caller;
    private readonly Key[] _keys = [.. calls.SelectMany(call => call.Keys).Distinct()];
    private readonly HashSet<Key> _written = [.. calls.Where(call => call.Writes).SelectMany(call => call.Keys)];
    private DraftScope? _scope;

    /// <summary>
    /// The replies of the last attempt. They end before the first command that cannot be carried out now, which is
    /// <see cref="Postponed"/>.
    /// </summary>
    public List<RespReply> Replies { get; } = [];

    public RespReply? Postponed { get; private set; }

    /// <summary>Tries to run the commands of a pipeline as one transaction. This is only an optimization.</summary>
    /// <returns>
    /// The replies to a prefix of the commands; null if nothing was done, and they should run one by one.
    /// </returns>
    public static async ValueTask<List<RespReply>?> TryAsync(RedisCall[] calls)
    {
        var run = new CommandRun(calls, ScriptLimits.Quick);
        RespReply unknown;
        try
        {
            var waits = run._written.Count is > 0 and <= FewKeys;
            var ended = await run.CommitAsync(waits ? Sharing.Usual : Sharing.Optional);
            if (ended.Value is not Outcome.Unknown(var reason))
                return ended.Value is Outcome.Committed ? run.Replies : null;
            unknown = CommandException.MayHaveChanged(reason).Reply;
        }
        catch (Exception e)
        {
            unknown = calls[0].Failed(e);
        }
        // The outcome is unknown. Reads after the last write can simply run again. Earlier reads must fail, since they
        // might now see writes that were sent after them.
        var between = CommandException.NotDone("It shared a pipeline with a write whose outcome is unknown.").Reply;
        return [.. calls.Take(Math.Max(Array.FindLastIndex(calls, call => call.Writes) + 1, 1))
            .Select(call => call.Writes ? unknown : between)];
    }

    /// <summary>Runs and commits the commands, then sends the messages that they published.</summary>
    /// <returns>The outcome. <see cref="Replies"/> are valid only if it is Committed.</returns>
    public async ValueTask<Result<Outcome>> CommitAsync(Sharing sharing)
    {
        var ended = await StoreAsync(sharing);
        if (ended.Value is Outcome.Committed && _scope!.Publications is [_, ..] messages)
            await Task.WhenAll([.. messages.Select(one => _node.Channels.PublishAsync(one.Channel, one.Message))]);
        return ended;
    }

    private async ValueTask<Result<Outcome>> StoreAsync(Sharing sharing)
    {
        var engine = _node.Engine;
        if (_keys.Length == 0) return Apply([], []);
        // A single key needs no transaction, unless WATCH must compare its version.
        if (_keys is [var key] && calls[0].Queued is not { Watched.Count: > 0 })
            return await _node.Editor.EditAsync(
                _caller, key, draft => Apply([draft], []), _written.Count > 0, isSlow: sharing == Sharing.Alone);
        HashSet<int> written = [.. _keys.Index().Where(one => _written.Contains(one.Item)).Select(one => one.Index)];
        // The size of old values must not fail these commands, because their replies need not contain them.
        var limitsItsAnswer = calls is [{ Queued: not null } or { Command.Combine: not null, Writes: true }];
        return await engine.EditTogetherAsync(_caller, _keys, written, (drafts, versions) =>
        {
            Apply(drafts, versions);
            return new(true);
        }, sharing, limitsItsAnswer);
    }

    private Outcome Apply(IReadOnlyList<KeyDraft> drafts, IReadOnlyList<KeyVersion> versions)
    {
        (_scope, Postponed) = (new(_keys.Zip(drafts).ToDictionary(), limits, _node.Time), null);
        _scope.Versions = _keys.Zip(versions);
        Replies.Clear();
        for (var i = 0; i < calls.Length && Postponed is null; i++)
            if (calls[i].Apply(_scope) is var reply && reply.ErrorKind == ErrorKind.Final) Replies.Add(reply);
            else Postponed = reply;
        return Done;
    }
}
