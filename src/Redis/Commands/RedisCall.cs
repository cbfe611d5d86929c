using System.Text;
using OrleansKv.Api.Budgets;
using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>The memory for the reply to one command.</summary>
internal interface IReplyMemory
{
    bool TryReserve(long bytes);
}

/// <summary>One command of a client with its arguments; argument 0 is its name.</summary>
internal sealed class RedisCall(RedisNode node, RedisSession session, RedisCommand command, byte[][] arguments)
{
    private Grant? _grant;
    private long _held;

    public RedisNode Node => node;

    public RedisSession Session => session;

    public RedisCommand Command => command;

    public int Count => arguments.Length;

    /// <summary>Set by <see cref="Check"/>.</summary>
    public Key[] Keys { get; private set; } = [];

    public Key Key => Keys[0];

    /// <summary>Whether a transaction was open when it arrived.</summary>
    public bool FollowsMulti { get; } = session.IsInTransaction;

    /// <summary>The place of its reply; set when it starts.</summary>
    public IReplyMemory? Slot { get; set; }

    public byte[] this[int index] => arguments[index];

    /// <summary>The beginning of an argument, for an error.</summary>
    public static string Quote(ReadOnlySpan<byte> argument, int most = RedisLimits.NameBytes) =>
        Encoding.UTF8.GetString(argument[..Math.Min(argument.Length, most)]);

    public IEnumerable<byte[]> From(int index) => arguments.Skip(index);

    public string Text(int index) => Quote(arguments[index]);

    /// <summary>An option or a subcommand, in capitals.</summary>
    public string Word(int index) => Ascii.IsValid(arguments[index]) ? Text(index).ToUpperInvariant() : "";

    public long Integer(int index, string? error = null) => RespParser.TryInteger(arguments[index], out var number)
        ? number
        : throw (error is null ? CommandException.NotAnInteger : new(error));

    public Value Value(int index) => node.Keys.ValueOf(arguments[index]);

    /// <summary>Decides whether the command may run, and finds its keys.</summary>
    /// <param name="grant">Null if the command needs none.</param>
    /// <exception cref="CommandException">It may not.</exception>
    public void Check(Grant? grant)
    {
        _grant = grant;
        if (!node.Admission.IsWithinRate(session.Address))
            throw CommandException.NotDone("There are too many requests from this address.");
        if (grant?.Allows(new(command.Role)) == false)
            throw new CommandException(
                $"NOPERM User {session.User} has no permissions to run the '{command.Name}' command");
        if (session.OnlyListens && !command.IsForSubscribers)
            throw new CommandException(
                $"ERR Can't execute '{command.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are"
                + " allowed in this context");
        if (FollowsMulti && command.Role > Role.Read)
            throw new CommandException(
                "ERR not carried out, because it follows MULTI and transactions are not supported: send DISCARD first");
        var (first, count, step) = command.KeysIn(arguments);
        if (count == 0) return;
        Keys = new Key[count];
        var mustExist = command.Role == Role.Read || command.Name is "del" or "unlink";
        for (var i = 0; i < count; i++)
            Require((Keys[i] = node.Keys.KeyOf(arguments[first + (i * step)], mustExist)).Text);
        node.Hosting.Requested();
    }

    /// <param name="keys">A key, or the prefix of all keys that the command concerns.</param>
    public void Require(string keys)
    {
        if (!_grant!.Allows(new(command.Role, keys)))
            throw new CommandException("NOPERM No permissions to access a key");
    }

    public void Audit() => Log.Requested(node.Audit, _grant!.Caller, session.Address, command.Name);

    /// <returns>The reply, which may be an error.</returns>
    public async ValueTask<RespReply> RunAsync()
    {
        try
        {
            var reply = await command.Run(this);
            ReturnHeld();
            return command.Role == Role.Read ? Afford(reply) : reply;
        }
        catch (CommandException e)
        {
            return e.Reply;
        }
        catch (Exception e)
        {
            Log.CommandFailed(node.Log, e, command.Name);
            return RespReply.Error(
                $"{CommandException.Unknown} The node failed unexpectedly, and its log says why; a change may or may"
                + " not have taken effect.");
        }
        finally
        {
            ReturnHeld();
        }
    }

    /// <summary>
    /// Reserves the memory of a large reply. A command that changes something, even a subscription, must call this
    /// while it can still fail without a trace: afterward its reply cannot be refused.
    /// </summary>
    /// <exception cref="CommandException">There is no room; the command may be run again.</exception>
    public RespReply Afford(RespReply reply) =>
        reply.Size <= ApiLimits.SmallValue || Slot!.TryReserve(reply.Size) ? reply : throw CommandException.Overloaded;

    /// <summary>Accounts for a part of a reply that is collected over time.</summary>
    /// <param name="instead">What the client can do if the reply is too large.</param>
    public RespReply Hold(RespReply part, string instead)
    {
        if (!node.Admission.TryTake(part.Size)) throw CommandException.Overloaded;
        return Interlocked.Add(ref _held, part.Size) <= node.Limits.MaxBatchAnswerBytes
            ? part
            : throw new CommandException(
                $"ERR the reply would be larger than {node.Limits.MaxBatchAnswerBytes} bytes: {instead}");
    }

    public async ValueTask<RespReply> ViewAsync(Func<KeyDraft, RespReply> view) =>
        view(new(await node.Keys.ReadAsync(Key)));

    /// <inheritdoc cref="KeyEditor.EditAsync"/>
    public ValueTask<RespReply> EditAsync(Func<KeyDraft, RespReply> edit) => node.Editor.EditAsync(Key, edit);

    /// <returns>False if the condition failed.</returns>
    public async ValueTask<bool> WriteAsync(Key key, Change change) =>
        await node.Editor.WriteAsync(key, change) is WriteResult.Committed;

    /// <summary>
    /// Runs one operation for each item, some side by side. After a failure no further ones are started, and all that
    /// were started have ended when it returns.
    /// </summary>
    public async ValueTask<TResult[]> EachAsync<T, TResult>(T[] items, Func<T, ValueTask<TResult>> operation)
    {
        if (items is [var only]) return [await operation(only)];
        var results = new List<TResult>(items.Length);
        foreach (var chunk in items.Chunk(RedisLimits.ParallelKeys))
        {
            var started = Array.ConvertAll(chunk, item => operation(item).AsTask());
            try
            {
                results.AddRange(await Task.WhenAll(started));
            }
            catch (CommandException e) when (command.Role > Role.Read && (results.Count > 0 || started.Any(MayBeDone)))
            {
                throw new CommandException(
                    $"{CommandException.Unknown} Some of the keys may have been changed and others not. One failed"
                    + $" with: {e.Message}");
            }
        }
        return [.. results];
    }

    private void ReturnHeld()
    {
        if (_held > 0) node.Admission.Return(_held);
        _held = 0;
    }

    private static bool MayBeDone(Task change) => change.Exception?.InnerException is not CommandException failure
        || failure.Message.StartsWith(CommandException.Unknown, StringComparison.Ordinal);
}
