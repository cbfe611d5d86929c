using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>
/// For every await that comes before a callback of the caller. In a grain, the callback may use the grain's state, so
/// it must run on the grain's scheduler. A synchronization context alone is not resumed: its thread may be blocked on
/// this very call.
/// </summary>
internal static class CallerScheduler
{
    public static bool IsPresent => TaskScheduler.Current != TaskScheduler.Default;

    public static ConfiguredTaskAwaitable OnCallerScheduler(this Task task) => task.ConfigureAwait(IsPresent);

    public static ConfiguredTaskAwaitable<T> OnCallerScheduler<T>(this Task<T> task) => task.ConfigureAwait(IsPresent);
}
