using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Which arguments of a command are keys.</summary>
internal enum KeyPlaces
{
    First,
    None,
    All,

    /// <summary>Keys alternate with values, as in MSET.</summary>
    Pairs,

    /// <summary>The first two arguments are keys, as in RENAME.</summary>
    Two,

    /// <summary>The positions of the keys depend on the arguments: see <see cref="RedisCommand.FindKeys"/>.</summary>
    Movable,
}

/// <summary>The definition of a Redis command: its syntax, permissions and handler.</summary>
/// <param name="Name">The name in lowercase, as errors show it.</param>
/// <param name="Arity">The number of arguments, including the name; -n means at least n.</param>
/// <param name="Role">The role that the client needs for each of the keys.</param>
internal sealed record RedisCommand(string Name, int Arity, Role Role, KeyPlaces Keys)
{
    public const string SyntaxError = "ERR syntax error";
    public const string TooManyKeys = "ERR Number of keys can't be greater than number of args";

    /// <summary>
    /// The handler of a command on keys: checks the arguments, and says what it does to the key at an index.
    /// </summary>
    public Func<RedisCall, int, KeyStep>? Step { get; private init; }

    /// <summary>Combines the replies for each key into one. Null: the command works on its first key alone.</summary>
    public Func<List<RespReply>, RespReply>? Combine { get; private init; }

    /// <summary>
    /// The handler of a command that works on uncommitted copies (drafts) of all its keys together, or has no keys. It
    /// may run several times before the commit.
    /// </summary>
    public Func<RedisCall, KeyDraft[], RespReply>? OnDrafts { get; init; }

    /// <summary>
    /// The handler that runs the command outside any transaction, for commands about the connection, the nodes or all
    /// keys.
    /// </summary>
    public Func<RedisCall, ValueTask<RespReply>>? Run { get; init; }

    /// <summary>Finds the indexes of the key arguments, if they depend on other arguments such as numkeys.</summary>
    public Func<RedisCall, IEnumerable<int>>? FindKeys { get; private init; }

    /// <summary>Whether the command can be part of a transaction or a script.</summary>
    public bool WorksOnDrafts => Step is not null || OnDrafts is not null;

    /// <summary>Whether scripts are forbidden to call the command.</summary>
    public bool NoScript { get; init; }

    /// <summary>
    /// Whether the command needs only the read role, but can write if its caller is allowed to, like EVAL.
    /// </summary>
    public bool MayWrite { get; init; }

    /// <summary>
    /// Whether the command is a barrier on its connection: earlier commands finish first, and later ones wait.
    /// </summary>
    public bool RunsAlone { get; init; }

    /// <summary>Whether the command is allowed on a RESP2 connection that has subscriptions.</summary>
    public bool IsForSubscribers { get; init; }

    /// <summary>
    /// Whether the command only deletes. It may then name a legacy key below the reserved "_/", which cannot be
    /// written.
    /// </summary>
    public bool OnlyDeletes { get; init; }

    /// <summary>
    /// Whether the command may leave its keys unused, like EVAL. Invalid key names are then skipped instead of refused.
    /// </summary>
    public bool OnlyDeclaresKeys { get; init; }

    /// <summary>
    /// Tells whether a call first decides the earlier changes of its key whose outcome was unknown. Such a call shares
    /// no transaction with its neighbors in a pipeline. Null: no call does.
    /// </summary>
    public Predicate<RedisCall>? Settles { get; init; }

    /// <summary>Defines a read-only command whose first argument is its key.</summary>
    public static RedisCommand View(string name, int arity, Func<RedisCall, KeyStep> step) =>
        new(name, arity, Role.Read, KeyPlaces.First) { Step = (call, _) => step(call) };

    public static RedisCommand View(string name, int arity, Func<RedisCall, KeyDraft, RespReply> handler) =>
        View(name, arity, call => new(key => handler(call, key)));

    /// <summary>Defines a command that may change the key named by its first argument.</summary>
    public static RedisCommand Edit(string name, int arity, Func<RedisCall, KeyStep> step) =>
        View(name, arity, step) with { Role = Role.Write };

    public static RedisCommand Edit(string name, int arity, Func<RedisCall, KeyDraft, RespReply> handler) =>
        View(name, arity, handler) with { Role = Role.Write };

    public static RedisCommand View(
        string name, int arity, KeyPlaces keys, Func<RedisCall, KeyDraft[], RespReply> handler) =>
        new(name, arity, Role.Read, keys) { OnDrafts = handler };

    public static RedisCommand View(
        string name, int arity, Func<RedisCall, IEnumerable<int>> keys,
        Func<RedisCall, KeyDraft[], RespReply> handler) =>
        View(name, arity, KeyPlaces.Movable, handler) with { FindKeys = keys };

    public static RedisCommand Edit(
        string name, int arity, KeyPlaces keys, Func<RedisCall, KeyDraft[], RespReply> handler) =>
        View(name, arity, keys, handler) with { Role = Role.Write };

    public static RedisCommand Edit(
        string name, int arity, Func<RedisCall, IEnumerable<int>> keys,
        Func<RedisCall, KeyDraft[], RespReply> handler) =>
        View(name, arity, keys, handler) with { Role = Role.Write };

    /// <summary>Defines a command such as MSET that applies the same step to each of its keys.</summary>
    public static RedisCommand Each(
        string name, int arity, Role role, Func<RedisCall, int, KeyStep> step,
        Func<List<RespReply>, RespReply> combine) =>
        new(name, arity, role, KeyPlaces.All) { Step = step, Combine = combine };

    /// <summary>Defines a command that has no keys and replies synchronously.</summary>
    public static RedisCommand Plain(string name, int arity, Func<RedisCall, RespReply> run) =>
        View(name, arity, KeyPlaces.None, (call, _) => run(call));

    public static RedisCommand Alone(string name, int arity, Role role, Func<RedisCall, ValueTask<RespReply>> run) =>
        new(name, arity, role, KeyPlaces.None) { Run = run, RunsAlone = true };

    public bool Takes(int arguments) => Arity < 0 ? arguments >= -Arity : arguments == Arity;

    /// <returns>The indexes of the arguments that are keys.</returns>
    public IEnumerable<int> KeysIn(RedisCall call) => Keys switch
    {
        KeyPlaces.First => [1],
        KeyPlaces.Two => [1, 2],
        KeyPlaces.All => Enumerable.Range(1, call.Count - 1),
        KeyPlaces.Pairs => call.Count % 2 == 1
            ? Enumerable.Range(0, call.Count / 2).Select(pair => 1 + (2 * pair))
            : throw CommandException.Arity(Name),
        KeyPlaces.Movable => FindKeys!(call),
        _ => [],
    };
}
