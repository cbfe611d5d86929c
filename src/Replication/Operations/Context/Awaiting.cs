using System.Runtime.CompilerServices;

namespace OrleansKv.Replication.Operations.Context;

public static class Awaiting
{
    /// <summary>
    /// Continues without returning to the scheduler of a grain, which costs three allocations and which thread-safe
    /// code does not need. Unlike <c>ConfigureAwait(false)</c> it keeps a synchronization context, by which the
    /// simulation orders everything that runs.
    /// </summary>
    public static ConfiguredTaskAwaitable<T> OffScheduler<T>(this Task<T> task) =>
        task.ConfigureAwait(SynchronizationContext.Current is not null);

    /// <inheritdoc cref="OffScheduler{T}"/>
    public static ConfiguredTaskAwaitable OffScheduler(this Task task) =>
        task.ConfigureAwait(SynchronizationContext.Current is not null);
}
