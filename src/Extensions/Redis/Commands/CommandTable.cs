using System.Buffers;
using System.Collections.Frozen;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The supported commands, and the alternatives that errors suggest for unsupported ones. See docs/redis.md.
/// </summary>
internal static class CommandTable
{
    private const int LongestName = 32;
    private const int CountedName = 20;

    public static readonly FrozenDictionary<string, RedisCommand> All = new[]
    {
        StringCommands.All, AssignCommands.All, KeyCommands.All, ExpiryCommands.All, ScanCommands.All, HashCommands.All,
        ListCommands.All, SetCommands.All, SortedSetCommands.All, RangeCommands.All, AggregateCommands.All,
        ConnectionCommands.All, InfoCommands.All, TransactionState.Commands, ScriptCommands.All, ChannelCommands.All,
        Sentinel.Commands,
    }.SelectMany(commands => commands).ToFrozenDictionary(command => command.Name, StringComparer.Ordinal);

    private static readonly FrozenDictionary<string, RedisCommand>.AlternateLookup<ReadOnlySpan<char>> ByName =
        All.GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly FrozenDictionary<string, string> Alternatives = new (string Names, string Instead)[]
    {
        ("MOVE SWAPDB", Databases.AreApart),
        ("BLPOP BRPOP BLMOVE BRPOPLPUSH BLMPOP BZPOPMIN BZPOPMAX BZMPOP",
            "no command blocks; subscribe to __keyspace@0__:KEY, and pop when it is set"),
        ("SORT SORT_RO", "use a sorted set, or sort in the client"),
        ("PFADD PFCOUNT PFMERGE", "use a set"),
        ("GEOADD GEOSEARCH GEOPOS GEODIST GEOHASH GEORADIUS", "use a sorted set with a geohash as the score"),
        ("XADD XREAD XREADGROUP XRANGE XREVRANGE XLEN XDEL XTRIM XACK XGROUP XINFO XPENDING XCLAIM XAUTOCLAIM",
            "use a key for each entry, numbered by INCR, and keyspace notifications"),
        ("MONITOR", "subscribe to __keyspace@0__:*"),
        ("SETBIT GETBIT BITCOUNT BITPOS BITOP BITFIELD BITFIELD_RO LCS", "use GETRANGE and SETRANGE"),
        ("HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT HTTL HPTTL HPERSIST HGETEX HSETEX",
            "fields do not expire; use EXPIRE, or a key for each field"),
        ("HGETDEL", "use HGET and HDEL in MULTI"),
        ("DIGEST", "compare the value itself with IFEQ"),
        ("RANDOMKEY", "use SCAN"),
        ("OBJECT DEBUG", "use TYPE, TTL and MEMORY USAGE"),
        ("FUNCTION FCALL FCALL_RO", "use EVAL"),
        ("SAVE BGSAVE BGREWRITEAOF LASTSAVE WAITAOF DUMP RESTORE MIGRATE",
            "every acknowledged change is on the disks of a majority; for a copy use 'kv backup'"),
        ("REPLICAOF SLAVEOF FAILOVER SYNC PSYNC SHUTDOWN", "every node takes writes; manage nodes with 'kv'"),
        ("ACL", "use 'kv token'"),
        ("SLOWLOG LATENCY", "see the metrics at /_/metrics"),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Instead))
        .ToFrozenDictionary(row => row.name, row => row.Instead, StringComparer.OrdinalIgnoreCase);

    /// <exception cref="CommandException">The command is unknown, or has the wrong number of arguments.</exception>
    public static RedisCommand Find(byte[][] arguments) => Named(arguments[0]) switch
    {
        null => throw Refusal(arguments[0]) ?? Unknown(arguments),
        var command => command.Takes(arguments.Length) ? command : throw CommandException.Arity(command.Name),
    };

    public static RedisCommand? Named(byte[] text)
    {
        Span<char> name = stackalloc char[LongestName];
        return Ascii.ToLower(text, name, out var length) == OperationStatus.Done
            && ByName.TryGetValue(name[..length], out var command) ? command : null;
    }

    /// <returns>
    /// The error for a known but unsupported Redis command, with an alternative; null for any other name.
    /// </returns>
    public static CommandException? Refusal(byte[] text) =>
        RedisCall.Quote(text) is var name && Alternatives.TryGetValue(name, out var instead)
            ? CommandException.NotSupported(name.ToUpperInvariant(), instead)
            : null;

    public static CommandException NotAtomic(RedisCommand command, string where) => CommandException.NotSupported(
        $"{command.Name.ToUpperInvariant()} in {where}",
        "only commands on named keys are atomic together; send it separately");

    private static CommandException Unknown(byte[][] arguments)
    {
        var name = RedisCall.Quote(arguments[0]);
        // Only a plausible command name goes into logs and metrics. Other text may be a secret typed in the wrong
        // place.
        var counted = name.Length <= CountedName && name.All(c => char.IsAsciiLetter(c) || c is '.' or '_')
            ? name.ToUpperInvariant()
            : RefusedCommands.Others;
        if (arguments.Length == 1) return new($"ERR unknown command '{name}'") { Refused = counted };
        var shown = "";
        foreach (var argument in arguments.Skip(1).TakeWhile(_ => shown.Length < RedisLimits.NameBytes))
            shown += $"'{RedisCall.Quote(argument, RedisLimits.NameBytes - shown.Length)}' ";
        return new($"ERR unknown command '{name}', with args beginning with: {shown}") { Refused = counted };
    }
}
