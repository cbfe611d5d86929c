using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Which arguments of a command are keys.</summary>
internal enum KeyPlaces
{
    First,
    None,
    All,

    /// <summary>Keys and values in turn.</summary>
    Pairs,

    /// <summary>As many as the second argument says, after it.</summary>
    Counted,
}

/// <summary>A row of the table of commands.</summary>
/// <param name="Name">In lower case, as in errors.</param>
/// <param name="Arity">The number of arguments with the name; negative: at least as many.</param>
/// <param name="Role">What the client needs, for each of the keys.</param>
internal sealed record RedisCommand(string Name, int Arity, Role Role, KeyPlaces Keys)
{
    /// <summary>Of a command on keys: checks the arguments, and says what it does to the key of an index.</summary>
    public Func<RedisCall, int, KeyStep>? Step { get; private init; }

    /// <summary>Makes one reply of those for each key. Null: the command works on its first key alone.</summary>
    public Func<List<RespReply>, RespReply>? Combine { get; private init; }

    /// <summary>Of any other command: it concerns the connection, the node or all keys.</summary>
    public Func<RedisCall, ValueTask<RespReply>>? Run { get; private init; }

    /// <summary>Earlier commands of its connection end before it, later ones wait.</summary>
    public bool RunsAlone { get; init; }

    /// <summary>It is allowed while a client has subscriptions in RESP2.</summary>
    public bool IsForSubscribers { get; init; }

    /// <summary>It writes no value, so it may name a legacy key.</summary>
    public bool OnlyDeletes { get; init; }

    /// <summary>True for MULTI, false for the commands that end a transaction.</summary>
    public bool? OpensTransaction { get; init; }

    /// <summary>A command that reads its first argument, a key.</summary>
    public static RedisCommand View(string name, int arity, Func<RedisCall, KeyStep> step) =>
        new(name, arity, Role.Read, KeyPlaces.First) { Step = (call, _) => step(call) };

    public static RedisCommand View(string name, int arity, Func<RedisCall, KeyDraft, RespReply> handler) =>
        View(name, arity, call => new(key => handler(call, key)));

    /// <summary>A command that may change its first argument, a key.</summary>
    public static RedisCommand Edit(string name, int arity, Func<RedisCall, KeyStep> step) =>
        View(name, arity, step) with { Role = Role.Write };

    public static RedisCommand Edit(string name, int arity, Func<RedisCall, KeyDraft, RespReply> handler) =>
        View(name, arity, handler) with { Role = Role.Write };

    /// <summary>A command on several keys.</summary>
    public static RedisCommand Each(
        string name, int arity, Role role, Func<RedisCall, int, KeyStep> step,
        Func<List<RespReply>, RespReply> combine) =>
        new(name, arity, role, KeyPlaces.All) { Step = step, Combine = combine };

    /// <summary>A command without keys that does not wait for anything.</summary>
    public static RedisCommand Plain(string name, int arity, Func<RedisCall, RespReply> run) =>
        new(name, arity, Role.Read, KeyPlaces.None) { Run = call => new(run(call)) };

    public static RedisCommand Alone(string name, int arity, Role role, Func<RedisCall, ValueTask<RespReply>> run) =>
        new(name, arity, role, KeyPlaces.None) { Run = run, RunsAlone = true };

    public (int First, int Count, int Step) KeysIn(byte[][] arguments) => Keys switch
    {
        KeyPlaces.First => (1, 1, 1),
        KeyPlaces.All => (1, arguments.Length - 1, 1),
        KeyPlaces.Pairs =>
            arguments.Length % 2 == 1 ? (1, arguments.Length / 2, 2) : throw CommandException.Arity(Name),
        KeyPlaces.Counted => (3, Counted(arguments), 1),
        _ => default,
    };

    private static int Counted(byte[][] arguments) =>
        !RespParser.TryInteger(arguments[2], out var count) ? throw CommandException.NotAnInteger
        : count < 0 ? throw new CommandException("ERR Number of keys can't be negative")
        : count > arguments.Length - 3
            ? throw new CommandException("ERR Number of keys can't be greater than number of args")
        : (int)count;
}
