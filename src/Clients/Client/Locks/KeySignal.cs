namespace OrleansKv.Client;

/// <summary>
/// Watches a key, and signals when the caller should check it again. The signal is only a hint: a watch starts late,
/// skips revisions, and may hang or be refused. So the caller confirms with its own request, and also checks when its
/// wait times out.
/// </summary>
internal sealed class KeySignal : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private volatile TaskCompletionSource _raised = new();
    private int _news;

    /// <param name="matters">Selects the puts to report as Changed. If null, every put is reported as Renewed.</param>
    public KeySignal(IKeyValueClient client, string key, Func<StoreEvent.Put, bool>? matters = null)
    {
        Key = key;
        _ = WatchAsync(client, matters);
    }

    [Flags]
    public enum News
    {
        None = 0,

        /// <summary>The key has changed, or may have changed before the watch began.</summary>
        Changed = 1,
        Removed = 2,
        Cleared = 4,

        /// <summary>The key was written again, so it still existed, and the watch works.</summary>
        Renewed = 8,
    }

    public string Key { get; }

    /// <summary>Waits for the given time. Cancellation ends the wait early, without an exception.</summary>
    public static Task PauseAsync(TimeSpan pause, TimeProvider time, CancellationToken cancellation) =>
        EndOfAsync(new TaskCompletionSource().Task, pause, time, cancellation);

    /// <summary>Waits until the task ends, the limit elapses, or the wait is canceled. None of these throws.</summary>
    public static async Task EndOfAsync(Task task, TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        if (limit > TimeSpan.Zero)
            await task.WaitAsync(limit, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Waits for a signal, for the time limit, or for cancellation.</summary>
    /// <returns>What has happened to the key since the last call; None if nothing has.</returns>
    public async Task<News> WaitAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        await EndOfAsync(_raised.Task, limit, time, cancellation).ConfigureAwait(false);
        _raised = new();
        return (News)Interlocked.Exchange(ref _news, 0);
    }

    // The source is not disposed: it has no timer, and the watch may still use its token.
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
            // The watch was disposed or refused. The caller's own requests get the same refusal, and report it.
        }
    }
}
