using System.Text;
using System.Text.Unicode;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Reserves memory from the node's budget for the reply to one command.</summary>
internal interface IReplyMemory
{
    bool TryReserve(long bytes);
}

/// <summary>One command of a client with its arguments; argument 0 is its name.</summary>
internal sealed class RedisCall(RedisNode node, RedisSession session, RedisCommand command, byte[][] arguments)
{
    private Caller? _caller;
    private long _held;

    /// <summary>
    /// The error from locating the keys among the arguments. It is deferred, because Redis reports it when the command
    /// runs, not when MULTI queues it.
    /// </summary>
    private CommandException? _malformed;

    public RedisNode Node => node;

    public RedisSession Session => session;

    public RedisCommand Command => command;

    public int Count => arguments.Length;

    /// <summary>The size of the call's arguments; for an EXEC, of its commands.</summary>
    public long Bytes => Queued?.Bytes ?? arguments.Sum(argument => (long)argument.Length);

    /// <summary>The estimated memory of the call and its keys, excluding the arguments.</summary>
    public long Overhead => RedisLimits.CallBytes + SizeOf(Keys);

    /// <summary>The keys that the command names. Set by <see cref="Check"/>.</summary>
    public Key[] Keys { get; private set; } = [];

    /// <summary>
    /// The client's identity and rights in its database. Set by <see cref="Check"/>, except for commands such as AUTH
    /// that need no role.
    /// </summary>
    public Caller Caller => _caller!;

    /// <summary>Whether the command may change keys.</summary>
    public bool Writes { get; private set; } = command.Role > Role.Read;

    /// <summary>The queued commands, if this call is an EXEC.</summary>
    public QueuedCommands? Queued { get; private set; }

    /// <summary>
    /// The attempt that this command is part of, set by <see cref="Apply"/>; null if it runs directly.
    /// </summary>
    public DraftScope? Scope { get; private set; }

    /// <summary>Whether the reply is shaped for RESP3, as chosen by the connection or by the calling script.</summary>
    public bool IsResp3 { get; init; } = session.IsResp3;

    /// <summary>
    /// Reserves memory for the reply. Set when the command starts; null inside an atomic transaction or a script.
    /// </summary>
    public IReplyMemory? Memory { get; set; }

    public byte[] this[int index] => arguments[index];

    /// <summary>The estimated memory of keys, which are kept as UTF-16.</summary>
    public static long SizeOf(Key[] keys)
    {
        var bytes = 0L;
        foreach (var key in keys) bytes += 32 + (sizeof(char) * key.Text.Length);
        return bytes;
    }

    /// <summary>Decodes an argument as text, truncated for use in an error message.</summary>
    public static string Quote(ReadOnlySpan<byte> argument, int most = RedisLimits.NameBytes) =>
        Encoding.UTF8.GetString(argument[..Math.Min(argument.Length, most)]);

    public IEnumerable<byte[]> From(int index) => arguments.Skip(index);

    public string Text(int index) => Quote(arguments[index]);

    public string WholeText(int index) => Encoding.Latin1.GetString(arguments[index]);

    /// <summary>
    /// Returns an argument in uppercase, to match it as an option or subcommand; empty if it is not ASCII.
    /// </summary>
    public string Word(int index) => Ascii.IsValid(arguments[index]) ? Text(index).ToUpperInvariant() : "";

    public long Integer(int index, string? error = null) => RespParser.TryInteger(arguments[index], out var number)
        ? number
        : throw (error is null ? CommandException.NotAnInteger : new(error));

    public long Integer(int index, long least, string error) =>
        Integer(index, error) is var number && number >= least ? number : throw new CommandException(error);

    /// <summary>Reads an integer of 0 or more. The error says "positive" because Redis's does.</summary>
    public long NonNegative(int index) => Integer(index, 0, "ERR value is out of range, must be positive");

    public long Negatable(int index) => Integer(index) is > long.MinValue and var number
        ? number
        : throw new CommandException(
            $"ERR value is out of range, value must between {-long.MaxValue} and {long.MaxValue}");

    /// <summary>Reads the numkeys argument at an index, and returns the indexes of the keys that follow it.</summary>
    public IEnumerable<int> Counted(int index, string tooMany) =>
        Integer(index, 1, "ERR numkeys should be greater than 0") is var count && count < Count - index
            ? Enumerable.Range(index + 1, (int)count)
            : throw new CommandException(tooMany);

    /// <summary>A reply of members with their values: an array of pairs in RESP3, or a flat array in RESP2.</summary>
    public RespReply Pairs(IEnumerable<(RespReply Name, RespReply Value)> pairs) => RespReply.Array(IsResp3
        ? pairs.Select(pair => RespReply.Array(pair.Name, pair.Value))
        : pairs.SelectMany(pair => new[] { pair.Name, pair.Value }));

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
    /// <param name="caller">The client's identity; null if the command needs no authentication.</param>
    /// <exception cref="CommandException">The command is not allowed, or a key is invalid.</exception>
    public void Check(Caller? caller)
    {
        _caller = caller is null ? null : Databases.In(caller, session.Database);
        if (_caller?.Lacks(command.Role) is not null)
            throw new CommandException(
                $"NOPERM User {session.User} has no permissions to run the '{command.Name}' command");
        if (session.OnlyListens && !command.IsForSubscribers)
            throw new CommandException(
                $"ERR Can't execute '{command.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are"
                + " allowed in this context");
        if (command.MayWrite) Writes = caller!.Lacks(Role.Write) is null;
        IEnumerable<int> places = [];
        try
        {
            places = command.KeysIn(this);
        }
        catch (CommandException e)
        {
            _malformed = e;
        }
        // All keys are checked before one is changed.
        if (command.OnlyDeclaresKeys) places = places.Where(index => IsKey(arguments[index]));
        Keys = [.. places.Select(index => KeyOf(arguments[index], command.Role == Role.Read || command.OnlyDeletes))];
    }

    /// <summary>Attaches the commands that MULTI queued to this EXEC call. Does not run them.</summary>
    public void Execute(QueuedCommands queued) => (Queued, Keys, Writes) = (queued, queued.Keys, queued.Writes);

    /// <summary>
    /// Writes one audit line for the command, with the client's address. It covers all engine calls that the command
    /// makes.
    /// </summary>
    public void Audit() => _caller = node.Engine.Audit.Record(
        Caller, (log, holder) => Log.Requested(log, holder, session.Address, command.Name));

    /// <summary>Runs and commits the command on its own.</summary>
    /// <returns>The reply, which may be an error.</returns>
    public async ValueTask<RespReply> RunAsync()
    {
        try
        {
            if (_malformed is not null) throw _malformed;
            Scope = null;
            var reply = await (command.Run is { } run ? run(this) : StepRunner.RunAsync(this));
            ReturnHeld();
            return Writes ? reply : Afford(reply);
        }
        catch (Exception e)
        {
            return ErrorOf(e) ?? Failed(e);
        }
        finally
        {
            ReturnHeld();
        }
    }

    /// <summary>Runs the command on the scope's uncommitted copies of its keys.</summary>
    /// <returns>
    /// The reply, which is valid only once those copies are committed. An error leaves them unchanged, except for what
    /// a script wrote before it raised the error.
    /// </returns>
    public RespReply Apply(DraftScope scope)
    {
        try
        {
            if (_malformed is not null) throw _malformed;
            Scope = scope;
            var reply = command.OnDrafts?.Invoke(this, Array.ConvertAll(Keys, key => scope[key])) ?? ApplySteps(scope);
            ReturnHeld();
            return Writes ? reply : Afford(reply);
        }
        catch (Exception e) when (ErrorOf(e) is { } error)
        {
            return error;
        }
        finally
        {
            ReturnHeld();
        }
    }

    /// <summary>Logs an unexpected exception.</summary>
    /// <returns>An error reply that says that the outcome is unknown.</returns>
    public RespReply Failed(Exception e)
    {
        Log.CommandFailed(node.Log, e, command.Name);
        return CommandException.Unknown(
            "The node failed unexpectedly, and its log says why; a change may or may not have taken effect. "
            + CommandException.SettleAdvice).Reply;
    }

    /// <summary>
    /// Reserves the memory of a large reply. A command that changes something, even a subscription, must call this
    /// while it can still fail without a trace: afterward its reply cannot be refused.
    /// </summary>
    /// <exception cref="CommandException">There is no room; the command may be run again.</exception>
    public RespReply Afford(RespReply reply) =>
        reply.Size <= RedisLimits.FreeReplyBytes || Memory?.TryReserve(reply.Size) != false
            ? reply
            : throw CommandException.Overloaded;

    /// <summary>
    /// Charges one part of a growing reply to the node's memory budget. Throws if memory is short, or the reply gets
    /// too large.
    /// </summary>
    /// <param name="instead">What the client can do if the reply is too large.</param>
    public RespReply Hold(RespReply part, string instead)
    {
        if (!node.Admission.TryTake(part.Size)) throw CommandException.Overloaded;
        return Interlocked.Add(ref _held, part.Size) <= node.Limits.MaxBatchAnswerBytes
            ? part
            : throw CommandException.BeyondLimits(
                "a reply", $"the reply would be larger than {node.Limits.MaxBatchAnswerBytes} bytes: {instead}");
    }

    private RespReply ApplySteps(DraftScope scope)
    {
        if (command.Combine is not { } combine) return command.Step!(this, 0).OnDraft(scope[Keys[0]]);
        KeyStep[] steps = [.. Keys.Select((_, index) => command.Step!(this, index))]; // checks all arguments first
        return combine([.. steps.Select((step, index) => step.OnDraft(scope[Keys[index]]))]);
    }

    private bool IsKey(byte[] name) => Utf8.IsValid(name)
        && node.Engine.KeyOf(Caller, Encoding.UTF8.GetString(name), mustExist: true).Refusal is null;

    private Key KeyOf(byte[] name, bool mustExist)
    {
        if (!Utf8.IsValid(name)) throw CommandException.BeyondLimits("a key", KeyError.NotUnicode.Message());
        var key = CommandException.Checked(node.Engine.KeyOf(Caller, Encoding.UTF8.GetString(name), mustExist));
        return Caller.Lacks(command.Role, key.Text) is { } refusal ? throw CommandException.Of(refusal) : key;
    }

    private void ReturnHeld()
    {
        if (_held > 0) node.Admission.Return(_held);
        _held = 0;
    }
}
