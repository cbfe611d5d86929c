using Orleans.Runtime;
using OrleansKv.Engine;
using OrleansKv.Replication.Watching;

namespace OrleansKv.Grains;

/// <summary>
/// Serves a watch page by page. Its position is in the token, so a client may request the next page from any node.
/// Nothing is kept between two pages, except in <see cref="WatchSessions"/>.
/// </summary>
internal sealed class WatchPages(StoreEngine engine) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const int MaxEvents = 128;
    private const int MaxBytes = 1024 * 1024;

    /// <summary>
    /// The long-poll time added per waiting call, so that all idle watches together make about 500 calls per second.
    /// </summary>
    private static readonly TimeSpan WaitPerCall = TimeSpan.FromMilliseconds(2);

    private readonly WatchSessions _sessions = new(engine.Time);
    private readonly CancellationTokenSource _stopping = new();
    private int _calls;

    /// <summary>Is canceled when the silo begins to stop, and all long polls must end.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Waits for the next page of a watch. It runs outside the grain's scheduler, so that watches do not delay other
    /// clients' calls.
    /// </summary>
    /// <exception cref="OperationCanceledException">The client no longer waits for the page.</exception>
    public Task<WatchPage> NextAsync(KeyWatch ask, CancellationToken cancellationToken) =>
        Task.Run(() => OpenAndServeAsync(ask, cancellationToken), cancellationToken);

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<WatchPages>(
        ServiceLifecycleStage.Active, _ => Task.CompletedTask, _ => _stopping.CancelAsync());

    public void Dispose() => _stopping.Dispose();

    /// <summary>
    /// The heartbeat interval for a watch. A watch that skips renewals stays open for later calls, so it uses the
    /// shortest wait that any of them may ask for.
    /// </summary>
    private static TimeSpan HeartbeatOf(KeyWatch ask) => ask.SkipRenewals ? KeyWatch.ShortestWait : ask.Hold;

    private async Task<WatchPage> OpenAndServeAsync(KeyWatch ask, CancellationToken cancellationToken)
    {
        var query = ask.ToQuery((int)HeartbeatOf(ask).TotalMilliseconds);
        if (await _sessions.TakeAsync(ask.Session, query) is { } kept)
            return await ServeAsync(kept, ask, cancellationToken);
        var opening = await engine.WatchAsync(ClientCalls.Client, query, cancellationToken);
        return opening.OrThrow("prefix") switch
        {
            WatchOpening.Opened opened => await ServeAsync(new(query, opened.Events), ask, cancellationToken),
            WatchOpening.Gone gone => new() { Gone = gone.Reason },
            WatchOpening.Unavailable not => new() { Unavailable = not.Reason },
            _ => throw new InvalidOperationException($"{opening.Value.GetType().Name} cannot be sent."),
        };
    }

    private async Task<WatchPage> ServeAsync(PagedWatch watch, KeyWatch ask, CancellationToken cancellationToken)
    {
        var calls = Interlocked.Increment(ref _calls);
        var session = Guid.Empty;
        try
        {
            if (await ReadAsync(watch, ask, cancellationToken) is not { } events)
                return new() { Unavailable = "The node ended the watch." };
            if (ask.SkipRenewals && events.Count > 0) session = _sessions.Keep(watch);
            return new()
            {
                Events = [.. events],
                History = ask.History,
                Session = session,
                NextWait = KeyWatch.Bounded(WaitPerCall * Math.Max(calls, Volatile.Read(ref _calls))),
            };
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
            if (session == Guid.Empty) await watch.DisposeAsync();
        }
    }

    /// <summary>Collects the events for one page.</summary>
    /// <returns>Null if the node has ended the watch; no events if not even a heartbeat came in time.</returns>
    private async Task<List<KeyEvent>?> ReadAsync(PagedWatch watch, KeyWatch ask, CancellationToken cancellationToken)
    {
        var page = new List<KeyEvent>();
        var bytes = 0;
        var began = engine.Time.GetTimestamp();
        // A stopping silo waits for its calls to finish, so long polls must end early.
        var stopping = ask.Hold > KeyWatch.ShortestWait ? _stopping.Token : CancellationToken.None;
        using var patience = new CancellationTokenSource(ask.Hold + KeyWatch.ShortestWait, engine.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, patience.Token, stopping);
        try
        {
            while (page.Count < MaxEvents && bytes < MaxBytes)
            {
                var next = watch.WaitAsync();
                // Do not end the page within a snapshot: its token advances only between the snapshot's own pages.
                if (page.Count > 0 && !next.IsCompleted && !WatchHub.IsInSnapshot(page[^1].Token)) break;
                if (!await next.WaitAsync(limit.Token)) return page.Count > 0 ? page : null;
                var taken = watch.Take();
                var isIdle = taken.Kind == WatchKind.Idle;
                if (isIdle && engine.Time.GetElapsedTime(began) + HeartbeatOf(ask) < ask.Hold) continue;
                page.Add(KeyEvent.From(taken, ask.WithValues));
                bytes += page[^1].Value?.Length ?? 0;
                // No event is likely to follow soon, and canceling a further wait would cost several exceptions.
                if (isIdle || taken.Kind == WatchKind.Ready) break;
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The client retries with the token that it has.
            if (page.Count == 0 && stopping.IsCancellationRequested) return null;
        }
        return page;
    }
}
