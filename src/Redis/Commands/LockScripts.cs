using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// EVAL without Lua: the short scripts with which libraries release and extend a lock are recognized by their text, and
/// each becomes one compare-and-set. Any other script is refused. The oldest digest is forgotten first (FIFO).
/// </summary>
internal sealed partial class LockScripts
{
    public const string Instead =
        "there is no Lua; only the usual scripts that release or extend a lock are recognized. Use SET IFEQ or DELEX";

    private const int LongestScript = 4096;

    /// <summary>Parts of the patterns, which see a script without spaces, parentheses and semicolons.</summary>
    private const string Get = @"redis\.p?call'get',KEYS\[1\]";
    private const string IfMine = $@"^if{Get}==ARGV\[1\]thenreturnredis\.p?call";
    private const string Otherwise = "(elsereturn0end|endreturn0)$";
    private const string UnlessMine = $@"^localtoken={Get}ifnottokenortoken~=ARGV\[1\]thenreturn0end";

    public static readonly RedisCommand[] All =
    [
        Edit("eval", -3, call => Run(call, call.Node.Scripts.Load(call[1]).Kind)) with { Keys = KeyPlaces.Counted },
        Edit("evalsha", -3, call => Run(call, call.Node.Scripts.Find(call[1])
            ?? throw new CommandException("NOSCRIPT No matching script. Please use EVAL."))) with
        {
            Keys = KeyPlaces.Counted,
        },
        Plain("script", -2, Script) with { RunsAlone = true },
    ];

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, Kind> _known = new(StringComparer.OrdinalIgnoreCase);

    private enum Kind
    {
        Release,
        Extend,
        ExtendSeconds,

        /// <summary>RedLock.net: takes a free lock, and answers -1 if another holds it.</summary>
        ExtendOrTake,

        /// <summary>redis-py: adds to the remaining time unless the third argument says to replace it.</summary>
        Prolong,
    }

    private static RespReply Script(RedisCall call)
    {
        var scripts = call.Node.Scripts;
        switch (call.Word(1), call.Count)
        {
            case ("LOAD", 3): return RespReply.Bulk(scripts.Load(call[2]).Digest);
            case ("EXISTS", > 2):
                return RespReply.Array(call.From(2).Select(digest => (RespReply)(scripts.Find(digest) is not null)));
            case ("FLUSH", <= 3):
                lock (scripts._gate) scripts._known.Clear();
                return RespReply.Ok;
            case ("LOAD" or "EXISTS" or "FLUSH", _): throw ConnectionCommands.SubcommandArity(call);
            default: throw ConnectionCommands.NoSubcommand(call);
        }
    }

    private static KeyStep Run(RedisCall call, Kind kind)
    {
        var needed = kind switch { Kind.Release => 1, Kind.Prolong => 3, _ => 2 };
        var first = 3 + call.Keys.Length;
        if (call.Keys.Length == 0 || call.Count < first + needed)
            throw new CommandException($"ERR the script needs a key and {needed} of ARGV");
        return new(key =>
        {
            var isMine = key.Has(call[first]);
            if (kind == Kind.Release) return KeyCommands.DeleteIf(key, isMine);
            if (!isMine && (kind != Kind.ExtendOrTake || key.Exists)) return kind == Kind.ExtendOrTake ? -1 : 0;
            if (kind == Kind.Prolong && key.Expiry.IsNever) return 0;
            var (time, isAdded) = (call.Integer(first + 1), kind == Kind.Prolong && call.Text(first + 2) == "0");
            var expiry = ExpiryCommands.ExpiryOf(
                call, isAdded ? long.CreateSaturating((Int128)key.Expiry.At + time) : time,
                inSeconds: kind == Kind.ExtendSeconds, isDuration: !isAdded);
            if (!isMine) key.Set(expiry == KeyExpiry.Past ? throw ExpiryCommands.Invalid(call) : call.Value(first));
            return ExpiryCommands.ExpireIf(key, true, expiry);
        });
    }

    private Kind? Find(byte[] digest)
    {
        lock (_gate) return _known.TryGetValue(RedisCall.Quote(digest), out var kind) ? kind : null;
    }

    private (string Digest, Kind Kind) Load(byte[] script)
    {
#pragma warning disable CA5350 // the protocol names a script by its SHA-1
        var digest = Convert.ToHexStringLower(SHA1.HashData(script));
#pragma warning restore CA5350
        var kind = (script.Length <= LongestScript ? Recognize(Encoding.UTF8.GetString(script)) : null)
            ?? throw CommandTable.NotSupported("this script", Instead);
        lock (_gate)
            if (_known.TryAdd(digest, kind) && _known.Count > RedisLimits.Scripts)
                _known.RemoveAt(0);
        return (digest, kind);
    }

    private static Kind? Recognize(string script) => Layout().Replace(script, "").Replace('"', '\'') switch
    {
        var text when Release().IsMatch(text) => Kind.Release,
        var text when Extend().IsMatch(text) => Kind.Extend,
        var text when ExtendSeconds().IsMatch(text) => Kind.ExtendSeconds,
        var text when ExtendOrTake().IsMatch(text) => Kind.ExtendOrTake,
        var text when Prolong().IsMatch(text) => Kind.Prolong,
        _ => null,
    };

    [GeneratedRegex(@"--(?!\[).*|[\s();]")]
    private static partial Regex Layout();

    [GeneratedRegex(
        $@"{IfMine}'(del|unlink)',KEYS\[1\]{Otherwise}|{UnlessMine}redis\.call'del',KEYS\[1\]return1$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Release();

    [GeneratedRegex(
        $@"{IfMine}'pexpire',KEYS\[1\],ARGV\[2\]{Otherwise}"
        + $@"|{UnlessMine}redis\.call'pexpire',KEYS\[1\],ARGV\[2\]return1$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Extend();

    [GeneratedRegex($@"{IfMine}'expire',KEYS\[1\],ARGV\[2\]{Otherwise}", RegexOptions.IgnoreCase)]
    private static partial Regex ExtendSeconds();

    [GeneratedRegex(
        $@"^localcurrentVal={Get}ifcurrentVal==falsethenreturnredis\.call'set',KEYS\[1\],ARGV\[1\],'PX',ARGV\[2\]"
        + @"and1or0elseifcurrentVal==ARGV\[1\]thenreturnredis\.call'pexpire',KEYS\[1\],ARGV\[2\]elsereturn-1end$",
        RegexOptions.IgnoreCase)]
    private static partial Regex ExtendOrTake();

    [GeneratedRegex(
        $@"{UnlessMine}localexpiration=redis\.call'pttl',KEYS\[1\]ifnotexpirationthenexpiration=0end"
        + @"ifexpiration<0thenreturn0endlocalnewttl=ARGV\[2\]ifARGV\[3\]=='0'thennewttl=ARGV\[2\]\+expirationend"
        + @"redis\.call'pexpire',KEYS\[1\],newttlreturn1$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Prolong();
}
