using System.Runtime.CompilerServices;

namespace OrleansKv.Grains;

/// <summary>Watches keys through a node's store grain, and fails over to another node if that one is lost.</summary>
public static class StoreWatch
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Streams the changes of the keys with a prefix. Each key's revisions arrive in order and at least once.
    /// Intermediate revisions may be skipped, but never the latest. The watch resumes after node failures and restarts
    /// until it is canceled.
    /// </summary>
    /// <param name="token">An earlier event's token, to resume after that event; null to start from now.</param>
    /// <param name="snapshot">Whether a new watch first delivers all existing keys, then a Synced event.</param>
    /// <param name="withValues">Whether puts include their values.</param>
    /// <exception cref="ArgumentException">No key can begin with the prefix; thrown by the call itself.</exception>
    /// <exception cref="InvalidOperationException">The token is not from this cluster.</exception>
    public static IAsyncEnumerable<KeyEvent> WatchAsync(
        this IStoreGrain store, string prefix = "", string? token = null, bool snapshot = false,
        bool withValues = true, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        return StepsAsync(store, new(Key.CheckPrefix(prefix), token, snapshot), withValues, cancellationToken)
            .Where(step => step.Event is not null).Select(step => step.Event!);
    }

    /// <inheritdoc cref="WatchAsync(IStoreGrain, string, string?, bool, bool, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means the token of an event
    public static IAsyncEnumerable<KeyEvent> WatchAsync(
        this IStoreGrain store, string prefix, CancellationToken cancellationToken) =>
        store.WatchAsync(prefix, token: null, cancellationToken: cancellationToken);

    /// <summary>
    /// Polls the store until canceled. For each poll, yields one item with its failure (null on success), and then one
    /// item for each event.
    /// </summary>
    /// <exception cref="NotSupportedException">The node has ignored the request for histories.</exception>
    internal static async IAsyncEnumerable<(KeyEvent? Event, string? Failure)> StepsAsync(
        IStoreGrain store, WatchQuery query, bool withValues,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pause = FirstPause;
        var token = query.Token;
        WatchPage? page = null;
        while (true)
        {
            var ask = new KeyWatch
            {
                Prefix = query.Prefix,
                Token = token,
                Snapshot = query.Snapshot,
                WithValues = withValues,
                History = query.History,
                SkipRenewals = query.SkipRenewals,
                Session = page?.Session ?? Guid.Empty,
                Wait = page?.NextWait ?? TimeSpan.Zero,
            };
            page = await TryAskAsync(store, ask, cancellationToken);
            if (page?.Gone is { } gone) throw new InvalidOperationException(gone);
            if (query.History && page is { Events: [_, ..], History: false })
                throw new NotSupportedException(HistoryJson.Unsupported);
            // A node that reaches a majority always sends an event, if only with a new token, so none means failure.
            yield return (null, page is { Events: [_, ..] } ? null : page?.Unavailable ?? "no silo could serve it");
            if (page is null or { Unavailable: not null })
            {
#pragma warning disable RS0030 // an extension of a grain reference has no services to take a clock from
                // With jitter, so that watches that failed together do not return together.
                await Task.Delay(pause * (0.5 + (Random.Shared.NextDouble() / 2)), cancellationToken);
#pragma warning restore RS0030
                pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
                continue;
            }
            pause = FirstPause;
            foreach (var e in page.Events)
            {
                token = e.Token;
                if (e.Kind != WatchKind.Idle) yield return (e, null);
            }
        }
    }

    /// <summary>
    /// Requests the next page; null if there was no answer. Retrying with the same token loses no event.
    /// </summary>
    private static async Task<WatchPage?> TryAskAsync(
        IStoreGrain store, KeyWatch ask, CancellationToken cancellationToken)
    {
        try
        {
            // Orleans' own timeout is sized for the longest wait, so use a shorter one. The margin lets a call filter
            // time out first.
#pragma warning disable RS0030 // an extension of a grain reference has no services to take a clock from
            return await store.WatchAsync(ask, cancellationToken).WaitAsync(ask.Timeout + Margin, cancellationToken);
#pragma warning restore RS0030
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            return null; // a silo that is starting or stopping
        }
    }
}
