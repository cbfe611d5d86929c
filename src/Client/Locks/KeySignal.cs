namespace OrleansKv.Client;

/// <summary>
/// Wakes its owner when a key is worth another look. It proves nothing: a watch starts late, skips revisions, and may
/// hang or be refused. So the owner decides by a request of its own, and also looks when its wait times out.
/// </summary>
internal sealed class KeySignal : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private volatile TaskCompletionSource _raised = new();
    private int _news;

    /// <param name="matters">Whether a put is worth a look; null: each is only a sign of life.</param>
    public KeySignal(IKeyValueClient client, string key, Func<StoreEvent.Put, bool>? matters = null)
    {
        Key = key;
        _ = WatchAsync(client, matters);
    }

    [Flags]
    public enum News
    {
        None = 0,

        /// <summary>The key has changed, or may have before the watch began.</summary>
        Changed = 1,
        Removed = 2,
        Cleared = 4,

        /// <summary>The key was written again, so it still existed, and the watch works.</summary>
        Renewed = 8,
    }

    public string Key { get; }

    /// <summary>Ends early, without an exception, when it is canceled.</summary>
    public static Task PauseAsync(TimeSpan pause, TimeProvider time, CancellationToken cancellation) =>
        EndOfAsync(new TaskCompletionSource().Task, pause, time, cancellation);

    /// <summary>Waits until the task ends in any way, the time is over, or the wait is canceled.</summary>
    public static async Task EndOfAsync(Task task, TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        if (limit > TimeSpan.Zero)
            await task.WaitAsync(limit, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>What happened since the last call; nothing after the limit or a cancellation.</returns>
    public async Task<News> WaitAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        await EndOfAsync(_raised.Task, limit, time, cancellation).ConfigureAwait(false);
        _raised = new();
        return (News)Interlocked.Exchange(ref _news, 0);
    }

    // The source has no timer, and the watch may still use its token.
    public void Dispose() => _stop.Cancel();

    private async Task WatchAsync(IKeyValueClient client, Func<StoreEvent.Put, bool>? matters)
    {
        try
        {
            var events = client.WatchAsync(Key, new() { Values = matters is not null }, _stop.Token);
            await foreach (var e in events.ConfigureAwait(false))
            {
                var news = e switch
                {
                    StoreEvent.Put put when put.Key != Key => News.None,
                    StoreEvent.Put when matters is null => News.Renewed,
                    StoreEvent.Put put => matters(put) ? News.Changed : News.None,
                    StoreEvent.Deleted deleted => deleted.Key == Key ? News.Removed : News.None,
                    StoreEvent.Expired expired => expired.Key == Key ? News.Removed : News.None,
                    StoreEvent.Cleared => News.Cleared,
                    _ => News.Changed,
                };
                if (news == News.None) continue;
                Interlocked.Or(ref _news, (int)news);
                _raised.TrySetResult();
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Disposed, or refused: the owner's own requests meet the same refusal, and report it.
        }
    }
}
