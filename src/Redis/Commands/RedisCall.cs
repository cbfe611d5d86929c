using System.Text;
using System.Text.Unicode;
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
    private Caller? _caller;
    private long _held;

    public RedisNode Node => node;

    public RedisSession Session => session;

    public RedisCommand Command => command;

    public int Count => arguments.Length;

    /// <summary>Set by <see cref="Check"/>.</summary>
    public Key[] Keys { get; private set; } = [];

    /// <summary>Set by <see cref="Check"/>, unless the command needs no role.</summary>
    public Caller Caller => _caller!;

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

    public Value Value(int index)
    {
        CheckLength(arguments[index].Length);
        return KeyDraft.StringOf(arguments[index]);
    }

    public void CheckLength(long bytes)
    {
        if (node.Engine.RefusalOfLength(Caller, bytes) is { } refusal) throw CommandException.Of(refusal);
    }

    /// <returns>The reply that the exception stands for; null if it is a bug.</returns>
    public static RespReply? ErrorOf(Exception e) =>
        (e is DraftException draft ? CommandException.Of(draft.Refusal) : e as CommandException)?.Reply;

    /// <summary>Decides whether the command may run, and finds its keys.</summary>
    /// <param name="caller">Null if the command needs none.</param>
    /// <exception cref="CommandException">It may not.</exception>
    public void Check(Caller? caller)
    {
        _caller = caller;
        if (!node.Admission.IsWithinRate(session.Address))
            throw CommandException.NotDone("There are too many requests from this address.");
        if (caller?.Lacks(command.Role) is not null)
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
        // All keys are checked before one is changed.
        for (var i = 0; i < count; i++)
            Keys[i] = KeyOf(arguments[first + (i * step)], command.Role == Role.Read || command.OnlyDeletes);
        node.Admission.CountServed();
    }

    public void Audit() => Log.Requested(node.Audit, Caller.Grant.Holder, session.Address, command.Name);

    /// <returns>The reply, which may be an error.</returns>
    public async ValueTask<RespReply> RunAsync()
    {
        try
        {
            var reply = await (command.Step is { } step ? StepRunner.RunAsync(this, step) : command.Run!(this));
            ReturnHeld();
            return command.Role == Role.Read ? Afford(reply) : reply;
        }
        catch (Exception e) when (ErrorOf(e) is { } error)
        {
            return error;
        }
        catch (Exception e)
        {
            Log.CommandFailed(node.Log, e, command.Name);
            return CommandException.Unknown(
                "The node failed unexpectedly, and its log says why; a change may or may not have taken effect.").Reply;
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
    public RespReply Afford(RespReply reply) => reply.Size <= EngineLimits.SmallValue || Slot!.TryReserve(reply.Size)
        ? reply
        : throw CommandException.Overloaded;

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

    private Key KeyOf(byte[] name, bool mustExist)
    {
        if (!Utf8.IsValid(name)) throw new CommandException($"ERR {KeyError.NotUnicode.Message()}");
        var key = CommandException.Checked(node.Engine.KeyOf(Caller, Encoding.UTF8.GetString(name), mustExist));
        return Caller.Lacks(command.Role, key.Text) is { } refusal ? throw CommandException.Of(refusal) : key;
    }

    private void ReturnHeld()
    {
        if (_held > 0) node.Admission.Return(_held);
        _held = 0;
    }
}
