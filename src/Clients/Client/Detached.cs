using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>
/// Starts work on the calling thread, but without the caller's task scheduler and synchronization context. Orleans,
/// asynchronous LINQ and the embedded store resume on whichever they find. If the caller blocked on the call, as the
/// synchronous methods of a cache do, the answer would wait for that caller: until the attempt timed out, or forever.
/// </summary>
internal static class Detached
{
    public static Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        var context = SynchronizationContext.Current;
        if (context is null && TaskScheduler.Current == TaskScheduler.Default) return work();

        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var start = new Task<Task<T>>(work);
            start.RunSynchronously(TaskScheduler.Default);
            return start.Unwrap();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Detaches every step of a stream, because each one is started by the caller.</summary>
    public static async IAsyncEnumerable<T> EnumerateAsync<T>(
        IAsyncEnumerable<T> source, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var items = source.GetAsyncEnumerator(cancellation);
        try
        {
            while (await RunAsync(() => items.MoveNextAsync().AsTask()).ConfigureAwait(false))
                yield return items.Current;
        }
        finally
        {
            await RunAsync(DisposeAsync).ConfigureAwait(false);
        }

        async Task<bool> DisposeAsync()
        {
            await items.DisposeAsync().ConfigureAwait(false);
            return true;
        }
    }
}
