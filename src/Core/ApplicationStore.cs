using System.Runtime.CompilerServices;

namespace OrleansKv;

/// <summary>The store as one application sees it: its own keys, without their prefix, and no others.</summary>
internal sealed class ApplicationStore(string name, IKeyValueStore store, IWatchable watches)
    : IKeyValueStore, IWatchable
{
    /// <summary>Longer than any key of an application, and with its prefix still short enough for a peer.</summary>
    private const int BoundBytes = Applications.KeyBytes + 8;

    private readonly string _prefix = Applications.PrefixOf(name);

    public ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken) =>
        store.GetAsync(Applications.Stored(name, key), consistency, cancellationToken);

    public ValueTask<WriteResult> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        store.ChangeAsync(Applications.Stored(name, key), change, cancellationToken);

    /// <exception cref="NotSupportedException">Always: every interface refuses it first.</exception>
    public ValueTask<WriteResult> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        throw new NotSupportedException(Applications.NoClear);

    public ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken) =>
        store.HighestRevisionAsync(cancellationToken);

    public async ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var page = await store.ListAsync(Stored(query), cancellationToken).ConfigureAwait(false);
        return page with
        {
            Keys = [.. page.Keys.Select(listed => listed with { Key = Applications.Plain(listed.Key) })],
            Cursor = page.Cursor?[_prefix.Length..],
        };
    }

    public async ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken)
    {
        var opening = await watches.WatchAsync(query with { Prefix = Bound(query.Prefix) }, cancellationToken)
            .ConfigureAwait(false);
        return opening is WatchOpening.Opened(var events) ? new WatchOpening.Opened(Plain(events, default)) : opening;
    }

    /// <summary>The applications that have keys: one short listing for each.</summary>
    /// <returns>Null if no majority answered.</returns>
    public static async Task<List<string>?> NamesAsync(IKeyValueStore store, CancellationToken cancellationToken)
    {
        var names = new List<string>();
        string? after = null;
        do
        {
            var page = await store.ListAsync(new(Applications.Prefix, after, 1), cancellationToken)
                .ConfigureAwait(false);
            if (page.Error is not null) return null;
            after = page.Cursor;
            if (page.Keys is not [var first] || Applications.NameOf(first.Key) is not { } found) continue;
            names.Add(found);
            after = $"{Applications.Prefix}{found}0"; // '0' follows '/'
        }
        while (after is not null);
        return names;
    }

    private ListQuery Stored(ListQuery query) => query with
    {
        Prefix = Bound(query.Prefix),
        After = query.After is { } after ? Bound(after) : null,
        From = query.From is { } from ? Bound(from) : null,
        To = query.To is { } to ? Bound(to) : null,
    };

    /// <summary>
    /// A prefix or a bound in the stored keys. The end of a long one is cut off: it is beyond the end of every key, so
    /// it decides no comparison.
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

    private static async IAsyncEnumerable<WatchEvent> Plain(
        IAsyncEnumerable<WatchEvent> events, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var e in events.WithCancellation(cancellationToken).ConfigureAwait(false))
            yield return e.Key is { } key ? e with { Key = Applications.Plain(key) } : e;
    }
}
