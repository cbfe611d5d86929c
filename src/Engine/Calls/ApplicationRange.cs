using System.Runtime.CompilerServices;

namespace OrleansKv.Engine;

/// <summary>
/// Translates listings and watches between the keys as an application names them and as they are stored (rule R61).
/// </summary>
internal readonly struct ApplicationRange(string name)
{
    /// <summary>
    /// The length to which a prefix or range bound is truncated. It exceeds any key of an application, but still fits
    /// in a peer message once the application's prefix is added.
    /// </summary>
    private const int BoundBytes = Applications.KeyBytes + 8;

    private readonly string _prefix = Applications.PrefixOf(name);

    public static async IAsyncEnumerable<WatchEvent> Plain(
        IAsyncEnumerable<WatchEvent> events, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var e in events.WithCancellation(cancellation).ConfigureAwait(false))
            yield return e.Key is { } key ? e with { Key = Applications.Plain(key) } : e;
    }

    public ListResult Plain(ListResult page) => page with
    {
        Keys = [.. page.Keys.Select(listed => listed with { Key = Applications.Plain(listed.Key) })],
        Cursor = page.Cursor?[_prefix.Length..],
    };

    public HistoryPage Plain(HistoryPage page) => new(
        [.. page.Keys.Select(listed => listed with { Key = Applications.Plain(listed.Key) })],
        page.Cursor?[_prefix.Length..]);

    public WatchQuery Stored(WatchQuery query) => query with { Prefix = Bound(query.Prefix) };

    public ListQuery Stored(ListQuery query) => query with
    {
        Prefix = Bound(query.Prefix),
        After = query.After is { } after ? Bound(after) : null,
        From = query.From is { } from ? Bound(from) : null,
        To = query.To is { } to ? Bound(to) : null,
    };

    /// <summary>
    /// Puts the application's prefix in front of a query prefix or range bound. A bound that is longer than any key is
    /// truncated, which changes no comparison.
    /// </summary>
    private string Bound(string text)
    {
        var (bytes, length) = (0, 0);
        foreach (var rune in text.EnumerateRunes())
        {
            if ((bytes += rune.Utf8SequenceLength) > BoundBytes) break;
            length += rune.Utf16SequenceLength;
        }
        return string.Concat(_prefix, text.AsSpan(0, length));
    }
}
