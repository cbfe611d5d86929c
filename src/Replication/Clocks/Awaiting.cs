using System.Runtime.CompilerServices;

namespace OrleansKv.Replication.Clocks;

internal static class Awaiting
{
    /// <summary>
    /// Awaits a task without returning to the grain's scheduler, which costs three allocations and is unnecessary for
    /// thread-safe code. Unlike <c>ConfigureAwait(false)</c>, this keeps the synchronization context through which the
    /// simulation orders all work.
    /// </summary>
    public static ConfiguredTaskAwaitable<T> OffScheduler<T>(this Task<T> task) =>
        task.ConfigureAwait(SynchronizationContext.Current is not null);

    /// <inheritdoc cref="OffScheduler{T}"/>
    public static ConfiguredTaskAwaitable OffScheduler(this Task task) =>
        task.ConfigureAwait(SynchronizationContext.Current is not null);
}
