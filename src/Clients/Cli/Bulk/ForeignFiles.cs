using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>Recognizes files that neither 'import' nor 'restore' reads, and says what to do with them.</summary>
internal static partial class ForeignFiles
{
    /// <summary>The bytes that are examined: enough for every signature.</summary>
    private const int HeadBytes = 1024;

    private const string Pipe = "'redis-cli -p PORT --pipe < FILE' sends them to the Redis port of a node";

    /// <param name="head">The first bytes of the file.</param>
    /// <param name="command">The command of kv that was given the file.</param>
    /// <returns>
    /// A description with advice, which completes the sentence "The file is"; null if the file is not recognized.
    /// </returns>
    public static string? Describe(ReadOnlySpan<byte> head, string command)
    {
        var text = Encoding.Latin1.GetString(head[..Math.Min(head.Length, HeadBytes)]);
        bool Has(string signature, int at = 0) =>
            at < text.Length && text.AsSpan(at).StartsWith(signature, StringComparison.Ordinal);
        string Unpack(string what, string program) => $"{what}: use '{program} FILE | kv {command} -'.";
        return text switch
        {
            _ when Has("\u00FD7zXZ") => Unpack("compressed with xz", "xzcat"),
            _ when Has("(\u00B5/\u00FD") => Unpack("compressed with zstd", "zstdcat"),
            _ when Has("BZh") && Has("1AY&SY", 4) => Unpack("compressed with bzip2", "bzcat"),
            _ when Has("\u0004\"M\u0018") => Unpack("compressed with lz4", "lz4cat"),
            _ when Has("7z\u00BC\u00AF") => Unpack("a 7z archive", "7z x -so"),
            _ when Has("\u00D0\u00CF\u0011\u00E0") || (Has("PK\u0003\u0004") && Workbook().IsMatch(text)) =>
                "a spreadsheet: save it as CSV with the columns key and value, which 'kv import' reads.",
            _ when Has("PK\u0003\u0004") => Unpack("a zip archive", "unzip -p"),
            _ when Has("meta.json\0") =>
                "a Consul snapshot: start 'consul agent -dev', and run 'consul snapshot restore FILE' and "
                + "'consul kv export | kv import -'.",
            _ when Has("ustar\0", 257) || Has("ustar  \0", 257) => Unpack("a tar archive", "tar -xOf"),
            _ when Has("\u00ED\u00DA\u000C\u00ED", 16) =>
                "an etcd snapshot: run 'etcdutl snapshot restore FILE --data-dir DIR' (etcdctl before 3.5), start "
                + "'etcd --data-dir DIR', and use 'etcdctl get \"\" --prefix -w json | kv import -'.",
            _ when Has("SQLite format 3\0") =>
                "an SQLite database: use 'sqlite3 -csv -header FILE \"select key, value from TABLE\" | kv import -'.",
            _ when RedisSnapshot().IsMatch(text) =>
                "a Redis snapshot (RDB): load it into redis-server, where 'redis-cli config set aof-use-rdb-preamble "
                + $"no appendonly yes' writes its data as commands to appendonlydir/*.base.aof. Then {Pipe}.",
            _ when RedisCommands().IsMatch(text) =>
                $"a stream of Redis commands (RESP, or an append-only file): {Pipe}.",
            _ when RedisManifest().IsMatch(text) =>
                $"the manifest of Redis' append-only files. For those that hold commands, {Pipe}.",
            _ => null,
        };
    }

    [GeneratedRegex(@"\[Content_Types\]\.xml|_rels/|docProps/|xl/w|opendocument\.spreadsheet")]
    private static partial Regex Workbook();

    [GeneratedRegex(@"\A(REDIS\d{4}|VALKEY\d{3})[\xF0-\xFF]", RegexOptions.ExplicitCapture)]
    private static partial Regex RedisSnapshot();

    [GeneratedRegex(@"\A(#TS:\d+\r?\n)?\*\d+\r?\n\$\d", RegexOptions.ExplicitCapture)]
    private static partial Regex RedisCommands();

    [GeneratedRegex(@"\Afile \S+ seq \d+ type ")]
    private static partial Regex RedisManifest();
}
