using System.Buffers;
using System.Collections.Frozen;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>All commands, and what to use instead of the others. docs/redis.md lists them.</summary>
internal static class CommandTable
{
    private const int LongestName = 32;

    public static readonly FrozenDictionary<string, RedisCommand> All = new[]
    {
        StringCommands.All, SetCommands.All, KeyCommands.All, ExpiryCommands.All, ScanCommands.All, HashCommands.All,
        ListCommands.All, ConnectionCommands.All, InfoCommands.All, LockScripts.All, KeyspaceEvents.All,
    }.SelectMany(commands => commands).ToFrozenDictionary(command => command.Name, StringComparer.Ordinal);

    private static readonly FrozenDictionary<string, RedisCommand>.AlternateLookup<ReadOnlySpan<char>> ByName =
        All.GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly FrozenDictionary<string, string> Alternatives = new (string Names, string Instead)[]
    {
        ("WATCH", ConnectionCommands.NoTransactions),
        ("MSETNX MSETEX", "several keys cannot be changed atomically; use SET with NX or EX for each"),
        ("RENAME RENAMENX COPY MOVE SWAPDB", "several keys cannot be changed atomically; use GET, SET and DEL"),
        ("LMOVE RPOPLPUSH LMPOP", "several keys cannot be changed atomically; use LPOP or RPOP, and LPUSH or RPUSH"),
        ("BLPOP BRPOP BLMOVE BRPOPLPUSH BLMPOP", "subscribe to __keyspace@0__:KEY, and use LPOP or RPOP"),
        ("LPOS SORT SORT_RO", "use LRANGE"),
        ("SADD SREM SMEMBERS SISMEMBER SMISMEMBER SCARD SPOP SRANDMEMBER SMOVE SSCAN SINTER SINTERCARD SINTERSTORE"
            + " SUNION SUNIONSTORE SDIFF SDIFFSTORE PFADD PFCOUNT PFMERGE",
            "use the fields of a hash, or a key for each member and SCAN"),
        ("ZADD ZREM ZSCORE ZMSCORE ZCARD ZCOUNT ZINCRBY ZRANGE ZRANGEBYSCORE ZRANGEBYLEX ZREVRANGE ZREVRANGEBYSCORE"
            + " ZRANK ZREVRANK ZPOPMIN ZPOPMAX BZPOPMIN BZPOPMAX ZREMRANGEBYSCORE ZREMRANGEBYRANK ZSCAN ZUNIONSTORE"
            + " ZINTERSTORE GEOADD GEOSEARCH GEOPOS GEODIST",
            "put the score in the names of keys; SCAN returns them in order"),
        ("XADD XREAD XREADGROUP XRANGE XREVRANGE XLEN XDEL XTRIM XACK XGROUP XINFO",
            "use a key for each entry, numbered by INCR, and keyspace notifications"),
        ("PUBLISH SPUBLISH SSUBSCRIBE SUNSUBSCRIBE PUBSUB MONITOR", KeyspaceEvents.Instead),
        ("SETBIT GETBIT BITCOUNT BITPOS BITOP BITFIELD LCS", "use GETRANGE and SETRANGE"),
        ("HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT HTTL HPTTL HPERSIST HGETEX HSETEX",
            "fields do not expire; use EXPIRE, or a key for each field"),
        ("HGETDEL HRANDFIELD", "use HGET, HKEYS and HDEL"),
        ("DIGEST", "compare the value itself with IFEQ"),
        ("RANDOMKEY", "use SCAN"),
        ("OBJECT MEMORY DEBUG", "use TYPE, STRLEN and TTL"),
        ("FUNCTION FCALL FCALL_RO EVAL_RO EVALSHA_RO", LockScripts.Instead),
        ("SAVE BGSAVE BGREWRITEAOF LASTSAVE WAITAOF DUMP RESTORE MIGRATE",
            "every acknowledged change is on the disks of a majority; for a copy use 'kv backup'"),
        ("REPLICAOF SLAVEOF FAILOVER SYNC PSYNC SHUTDOWN", "every node takes writes; manage nodes with 'kv'"),
        ("ACL", "use 'kv token'"),
        ("SLOWLOG LATENCY", "see the metrics at /_/metrics"),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Instead))
        .ToFrozenDictionary(row => row.name, row => row.Instead, StringComparer.OrdinalIgnoreCase);

    /// <exception cref="CommandException">There is no such command, or not with so many arguments.</exception>
    public static RedisCommand Find(byte[][] arguments)
    {
        Span<char> name = stackalloc char[LongestName];
        if (Ascii.ToLower(arguments[0], name, out var length) != OperationStatus.Done
            || !ByName.TryGetValue(name[..length], out var command))
            throw Missing(arguments);
        return (command.Arity < 0 ? arguments.Length >= -command.Arity : arguments.Length == command.Arity)
            ? command
            : throw CommandException.Arity(command.Name);
    }

    public static CommandException NotSupported(string what, string instead) =>
        new($"ERR {what} is not supported by OrleansKv: {instead}");

    private static CommandException Missing(byte[][] arguments)
    {
        var name = RedisCall.Quote(arguments[0]);
        if (Alternatives.TryGetValue(name, out var instead)) return NotSupported(name.ToUpperInvariant(), instead);
        if (arguments.Length == 1) return new($"ERR unknown command '{name}'");
        var shown = "";
        foreach (var argument in arguments.Skip(1).TakeWhile(_ => shown.Length < RedisLimits.NameBytes))
            shown += $"'{RedisCall.Quote(argument, RedisLimits.NameBytes - shown.Length)}' ";
        return new($"ERR unknown command '{name}', with args beginning with: {shown}");
    }
}
