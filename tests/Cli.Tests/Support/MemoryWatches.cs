using System.Runtime.CompilerServices;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>
/// Watches of the puts and deletes of a store in memory, but not of its transactions, clears and expiries. A token is
/// the number of changes so far, so a watch can resume at any server.
/// </summary>
internal sealed class MemoryWatches : IWatchable
{
    private readonly MemoryStore _store;

    /// <summary>All changes, oldest first. Also the lock for <see cref="_changed"/>.</summary>
    private readonly List<WatchEvent> _events = [];

    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public MemoryWatches(MemoryStore store)
    {
        _store = store;
        store.Changed += Record;
    }

    public ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken) =>
        new(new WatchOpening.Opened(FollowAsync(query, CancellationToken.None)));

    private static WatchEvent EventOf(int position, Key key, long revision, ReadResult.Found? entry) => new(
        entry is null ? WatchKind.Delete : WatchKind.Put, $"{position}", key, revision, entry?.Value, entry?.ExpiresAt);

    private void Record(Key key, long revision, ReadResult.Found? entry)
    {
        lock (_events)
        {
            _events.Add(EventOf(_events.Count + 1, key, revision, entry));
            _changed.SetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private (List<WatchEvent> Events, Task More) After(int position)
    {
        lock (_events) return (_events[position..], _changed.Task);
    }

    private async IAsyncEnumerable<WatchEvent> FollowAsync(
        WatchQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var position = query.Token is null ? After(0).Events.Count : int.Parse(query.Token);
        if (query is { Token: null, Snapshot: true })
        {
            var snapshot = await _store.ListAsync(new(query.Prefix, null, int.MaxValue - 1), cancellation);
            foreach (var (key, entry) in snapshot.Keys) yield return EventOf(position, key, entry.Revision, entry);
            yield return new(WatchKind.Synced, $"{position}");
        }
        else if (query.Token is null) yield return new(WatchKind.Ready, $"{position}");
        while (true)
        {
            var (events, more) = After(position);
            position += events.Count;
            foreach (var change in events)
                if (change.Key is { } key && key.Text.StartsWith(query.Prefix, StringComparison.Ordinal))
                    yield return change;
            await more.WaitAsync(cancellation);
        }
    }
}
