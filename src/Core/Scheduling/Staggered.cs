namespace OrleansKv;

/// <summary>Tries alternatives in order, without letting one that hangs hold up the rest.</summary>
internal static class Staggered
{
    /// <summary>
    /// Starts each alternative when the caller has rejected a result, or when the previous one has had its head start.
    /// The caller accepts a result by ending the enumeration. Alternatives that have started keep running.
    /// </summary>
    /// <param name="headStart">How long the alternative with this index runs before the next one starts.</param>
    /// <returns>The tasks, in the order in which they complete.</returns>
    public static async IAsyncEnumerable<Task<TResult>> RunAsync<T, TResult>(
        IReadOnlyList<T> alternatives, Func<T, Task<TResult>> start, Func<int, TimeSpan> headStart, TimeProvider time)
    {
        List<Task<TResult>> running = [];
        for (var next = 0; next < alternatives.Count || running.Count > 0; next++)
        {
            if (next < alternatives.Count) running.Add(start(alternatives[next]));
            var maxWait = next + 1 < alternatives.Count ? headStart(next) : Timeout.InfiniteTimeSpan;
            await Task.WhenAny(running).WaitAtMostAsync(maxWait, time, CancellationToken.None).ConfigureAwait(false);
            if (running.Find(task => task.IsCompleted) is not { } completed) continue;
            running.Remove(completed);
            yield return completed;
        }
    }

    /// <summary>Waits until the task ends or the time is up. Only a cancellation by the caller throws.</summary>
    public static async Task WaitAtMostAsync(
        this Task task, TimeSpan maxWait, TimeProvider time, CancellationToken cancellation)
    {
        await task.WaitAsync(maxWait, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }
}
