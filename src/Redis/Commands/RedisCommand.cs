using OrleansKv.Api.Security;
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
internal sealed record RedisCommand(
    string Name, int Arity, Role Role, Func<RedisCall, ValueTask<RespReply>> Run, KeyPlaces Keys = KeyPlaces.First)
{
    /// <summary>It concerns all keys or the connection: earlier commands end before it, later ones wait.</summary>
    public bool RunsAlone { get; init; }

    /// <summary>It is allowed while a client has subscriptions in RESP2.</summary>
    public bool IsForSubscribers { get; init; }

    /// <summary>A command without keys that does not wait for anything.</summary>
    public static RedisCommand Plain(string name, int arity, Func<RedisCall, RespReply> run) =>
        new(name, arity, Role.Read, call => new(run(call)), KeyPlaces.None);

    public static RedisCommand Alone(string name, int arity, Role role, Func<RedisCall, ValueTask<RespReply>> run) =>
        new(name, arity, role, run, KeyPlaces.None) { RunsAlone = true };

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
