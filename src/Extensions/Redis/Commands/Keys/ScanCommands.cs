using System.Globalization;
using System.Numerics;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// SCAN, KEYS, DBSIZE and the scans of collections. Listings read only the keys with the pattern's literal prefix.
/// </summary>
internal static class ScanCommands
{
    private const int DefaultCount = 10;

    /// <summary>
    /// The most members for which a scan always returns a single page, as Redis does for small collections.
    /// </summary>
    private const int SmallCollection = 1000;

    /// <summary>The fewest members in a page of a large collection: each page reads the whole collection.</summary>
    private const int SmallestPage = 100;

    /// <summary>
    /// The marker in the key names of ASP.NET's output cache tags. Only these collections are scanned in pages, since
    /// other clients may rely on a single page.
    /// </summary>
    private const string OutputCacheTag = "__MSOCT";

    public static readonly RedisCommand[] All =
    [
        RedisCommand.Alone("scan", -2, Role.Read, ScanAsync),
        RedisCommand.Alone("keys", 2, Role.Read, KeysAsync),
        RedisCommand.Alone("dbsize", 1, Role.Read, CountAsync),
    ];

    /// <summary>
    /// Implements HSCAN, SSCAN and ZSCAN. They return all members in one page, because existing programs may read only
    /// the first. The exception is a large tag of ASP.NET's output cache: that client sends commands for each member
    /// without waiting, and would block its own connection for seconds.
    /// </summary>
    /// <param name="valueOf">Returns a member's value or score; null for a plain set.</param>
    public static KeyStep Members(
        RedisCall call, Func<KeyDraft, IEnumerable<string>> namesOf, Func<KeyDraft, string, RespReply>? valueOf)
    {
        var cursor = CursorOf(call, 2);
        var hasPages = call.WholeText(1).Contains(OutputCacheTag, StringComparison.Ordinal);
        return new(key =>
        {
            var names = namesOf(key);
            if (!key.Exists) return RespReply.Array(RespReply.Bulk("0"), RespReply.Array());
            var (pattern, count, _, hasValues) = OptionsOf(call, 3);
            var next = 0L;
            if (hasPages && (cursor != 0 || (count < names.Count() && names.Count() > SmallCollection)))
                (names, next) = PageOf(names, cursor, int.Max(count ?? int.MaxValue, SmallestPage));
            return RespReply.Array(RespReply.Bulk(next.ToString(CultureInfo.InvariantCulture)), RespReply.Array(
                names.Where(name => pattern.Matches(CollectionJson.BytesOf(name))).SelectMany(name =>
                    hasValues && valueOf is not null
                        ? new[] { RespReply.Spelled(name), valueOf(key, name) }
                        : [RespReply.Spelled(name)])));
        });
    }

    /// <summary>Deletes the keys of a caller's database and their histories, page by page.</summary>
    public static async Task DeleteAllAsync(RedisCall call, Caller caller)
    {
        for (string? after = null; ;)
        {
            var page = await PageAsync(call, new("", after, Limits.PageKeys), caller);
            foreach (var some in page.Keys.Chunk(RedisLimits.Window))
                await Task.WhenAll(some.Select(async listed => CommandException.Checked(
                    await call.Node.Engine.ChangeAsync(caller, listed.Key, Change.Delete(default), default))));
            if ((after = page.Cursor) is null) break;
        }
        CommandException.Checked(await call.Node.Engine.PurgeClearedAsync(caller));
    }

    /// <summary>
    /// Selects one page of members by the checksums of their names. The cursor is a checksum too, so it stays valid at
    /// every node and across changes.
    /// </summary>
    private static (IEnumerable<string> Names, long Next) PageOf(IEnumerable<string> names, long cursor, int count)
    {
        var rest = names.Select(name => (Name: name, Place: PlaceOf(name))).Where(one => one.Place >= cursor).ToArray();
        var next = rest.Length > count ? rest.Select(one => one.Place).Order().ElementAt(count - 1) + 1L : 0;
        return (rest.Where(one => next == 0 || one.Place < next).Select(one => one.Name), next);

        static uint PlaceOf(string name)
        {
            var sum = 0u;
            foreach (var unit in name) sum = BitOperations.Crc32C(sum, unit);
            return sum;
        }
    }

    private static long CursorOf(RedisCall call, int index) =>
        ulong.TryParse(call[index], NumberStyles.None, CultureInfo.InvariantCulture, out var cursor)
            ? (long)cursor
            : throw new CommandException("ERR invalid cursor");

    private static (GlobPattern Pattern, int? Count, string? Type, bool HasValues) OptionsOf(RedisCall call, int first)
    {
        var (pattern, count, type, hasValues) = (new GlobPattern([(byte)'*']), (long?)null, (string?)null, true);
        for (var i = first; i < call.Count; i++)
            switch (call.Word(i), i + 1 < call.Count)
            {
                case ("MATCH", true): pattern = new(call[++i]); break;
                case ("COUNT", true) when (count = call.Integer(++i)) > 0: break;
                case ("TYPE", true) when call.Keys.Length == 0: type = call.Text(++i).ToLowerInvariant(); break;
                case ("NOVALUES", _) when call.Command.Name == "hscan": hasValues = false; break;
                case ("NOVALUES", _): throw new CommandException("ERR NOVALUES option can only be used in HSCAN");
                default: throw CommandException.Syntax;
            }
        return (pattern, count > int.MaxValue ? int.MaxValue : (int?)count, type, hasValues);
    }

    private static async ValueTask<RespReply> ScanAsync(RedisCall call)
    {
        var (cursor, cursors) = (CursorOf(call, 1), call.Node.Cursors);
        var (pattern, count, type, _) = OptionsOf(call, 2);
        var limit = int.Min(count ?? DefaultCount, Limits.PageKeys);
        var page = await PageAsync(call, new(pattern.Prefix, cursors.After(cursor), limit));
        var keys = page.Keys.Where(listed => pattern.Matches(listed.Key.Text)
            && (type is null || type == CollectionJson.KindOf(listed.Entry.Value).Name())).ToArray();
        return RespReply.Array(
            RespReply.Bulk(cursors.Next(page.Cursor).ToString(CultureInfo.InvariantCulture)),
            RespReply.Array(keys.Select(listed => RespReply.Bulk(listed.Key.Text))));
    }

    private static async ValueTask<RespReply> KeysAsync(RedisCall call)
    {
        var (pattern, keys, since) = (new GlobPattern(call[1]), new List<RespReply>(), call.Node.Time.GetTimestamp());
        for (string? after = null; ;)
        {
            var page = await PageAsync(call, new(pattern.Prefix, after, Limits.PageKeys));
            keys.AddRange(page.Keys.Where(listed => pattern.Matches(listed.Key.Text))
                .Select(listed => call.Hold(RespReply.Bulk(listed.Key.Text), "use SCAN")));
            if ((after = page.Cursor) is null) return RespReply.Array(keys);
            if (call.Node.Time.GetElapsedTime(since) > RedisLimits.KeysTimeout)
                throw new CommandException("ERR there are too many keys to look at in one command: use SCAN");
        }
    }

    private static async ValueTask<RespReply> CountAsync(RedisCall call)
    {
        var count = 0L;
        for (string? after = null; ;)
        {
            var page = await PageAsync(call, new("", after, Limits.PageKeys) { Mode = ListMode.Count });
            count += page.Count;
            if ((after = page.Cursor) is null) return count;
        }
    }

    private static async ValueTask<ListResult> PageAsync(RedisCall call, ListQuery query, Caller? caller = null)
    {
        call.Node.Admission.CountServed();
        var listed = await call.Node.Engine.ListAsync(caller ?? call.Caller, query, CancellationToken.None);
        var page = listed.Refusal is Refusal.NotAPrefix ? new([], null) : CommandException.Checked(listed);
        return page.Error is { } error ? throw CommandException.NotDone(error) : page;
    }
}
