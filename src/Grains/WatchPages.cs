using OrleansKv.Engine;
using OrleansKv.Replication.Watching;

namespace OrleansKv.Grains;

/// <summary>
/// Serves a watch page by page. No state is kept between two pages: everything is in the token, so a client may
/// request the next page from any node, and a client that stops leaves nothing behind.
/// </summary>
internal sealed class WatchPages(StoreEngine engine)
{
    private const int MaxEvents = 128;
    private const int MaxBytes = 1024 * 1024;

    /// <summary>Milliseconds after which an empty page is returned, with a new token.</summary>
    private const int Heartbeat = 2000;

    /// <summary>The limit without a majority, when there is no token; well within the timeout of a call.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(4);

    /// <exception cref="OperationCanceledException">The client no longer waits for the page.</exception>
    public async Task<WatchPage> NextAsync(KeyWatch ask, CancellationToken cancellationToken)
    {
        var opening = await engine.WatchAsync(ClientCalls.Client, ask.ToQuery(Heartbeat), cancellationToken);
        return opening.OrThrow("prefix") switch
        {
            WatchOpening.Opened opened => await ReadAsync(opened.Events, ask, cancellationToken),
            WatchOpening.Gone gone => new() { Gone = gone.Reason },
            WatchOpening.Unavailable not => new() { Unavailable = not.Reason },
            _ => throw new InvalidOperationException($"{opening.Value.GetType().Name} cannot be sent."),
        };
    }

    private async Task<WatchPage> ReadAsync(
        IAsyncEnumerable<WatchEvent> events, KeyWatch ask, CancellationToken cancellationToken)
    {
        var (page, bytes) = (new List<KeyEvent>(), 0);
        using var patience = new CancellationTokenSource(MaxWait, engine.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, patience.Token);
        var all = events.GetAsyncEnumerator(limit.Token);
        var next = Task.FromResult(true);
        try
        {
            while (page.Count < MaxEvents && bytes < MaxBytes)
            {
                next = all.MoveNextAsync().AsTask();
                // A snapshot makes progress only from one of its own pages to the next.
                if (page.Count > 0 && !next.IsCompleted && !WatchHub.IsInSnapshot(page[^1].Token)) break;
                if (!await next) return page.Count > 0 ? Page() : new() { Unavailable = "It ended the watch." };
                page.Add(KeyEvent.From(all.Current, ask.WithValues));
                bytes += page[^1].Value?.Length ?? 0;
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The client retries with the token that it has.
        }
        finally
        {
            await limit.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await all.DisposeAsync();
        }
        return Page();

        WatchPage Page() => new() { Events = [.. page], History = ask.History };
    }
}
