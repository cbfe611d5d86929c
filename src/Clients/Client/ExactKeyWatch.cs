using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Implements <see cref="WatchOptions.ExactKey"/> for all clients. Nodes watch only by prefix.</summary>
internal static class ExactKeyWatch
{
    /// <summary>Drops the events of other keys, if the options ask for that.</summary>
    /// <exception cref="ArgumentException">The options ask for one key, and the prefix is empty.</exception>
    public static IAsyncEnumerable<StoreEvent> Narrowed(
        this IAsyncEnumerable<StoreEvent> events, string prefix, WatchOptions? options) =>
        options is { ExactKey: true } ? OfKeyAsync(events, Key.Existing(prefix, nameof(prefix)).Text) : events;

    private static async IAsyncEnumerable<StoreEvent> OfKeyAsync(
        IAsyncEnumerable<StoreEvent> events, string key,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var e in events.WithCancellation(cancellation).ConfigureAwait(false))
            if ((KeyOf(e) ?? key) == key)
                yield return e;
    }

    /// <returns>Null for an event that concerns the whole watch.</returns>
    private static string? KeyOf(StoreEvent e) => e switch
    {
        StoreEvent.Put put => put.Key,
        StoreEvent.Deleted deleted => deleted.Key,
        StoreEvent.Expired expired => expired.Key,
        StoreEvent.Gap gap => gap.Key,
        _ => null,
    };
}
