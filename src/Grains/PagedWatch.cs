namespace OrleansKv.Grains;

/// <summary>
/// An open watch whose events an Orleans client fetches in pages. It stays open between pages only if the watch skips
/// TTL renewals.
/// </summary>
internal sealed class PagedWatch : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly IAsyncEnumerator<WatchEvent> _events;
    private Task<bool>? _next;

    public PagedWatch(WatchQuery query, IAsyncEnumerable<WatchEvent> events)
    {
        Rest = query;
        _events = events.GetAsyncEnumerator(_end.Token);
    }

    /// <summary>The query that resumes the watch after the last event that was fetched.</summary>
    public WatchQuery Rest { get; private set; }

    /// <returns>Completes when there is an event to take; false if the node has ended the watch.</returns>
    public Task<bool> WaitAsync() => _next ??= _events.MoveNextAsync().AsTask();

    public WatchEvent Take()
    {
        _next = null;
        Rest = Rest with { Token = _events.Current.Token };
        return _events.Current;
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        if (_next is Task pending) await pending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _events.DisposeAsync();
        _end.Dispose();
    }
}
