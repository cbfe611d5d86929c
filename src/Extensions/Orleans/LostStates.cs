using System.Collections.Concurrent;

namespace OrleansKv.Providers;

/// <summary>
/// Collects the grains whose state may not have been saved at deactivation, until the loss is reported.
/// </summary>
internal sealed class LostStates
{
    /// <summary>
    /// The most unwritten states and interrupted deactivations that are tracked, in total. They are reported and
    /// removed every few seconds, unless the store is down.
    /// </summary>
    private const int MaxEntries = 2_000_000;

    /// <summary>How many of the grains a report names.</summary>
    private const int Named = 5;

    private readonly ConcurrentDictionary<GrainId, bool> _cutShort = new();

    /// <summary>The grains whose states are unwritten, by the key of the state.</summary>
    private readonly ConcurrentDictionary<string, GrainId> _unwritten = new();
    private volatile string? _reason;
    private int _entries;

    public bool IsEmpty => Volatile.Read(ref _entries) == 0;

    /// <summary>Records that Orleans stopped waiting before the grain finished deactivating.</summary>
    public void NoteCutShort(GrainId grain) => Add(_cutShort, grain, true);

    public void NoteFailure(string key, GrainId grain, Exception failure)
    {
        Add(_unwritten, key, grain);
        _reason = failure.Message;
    }

    public void NoteWritten(string key)
    {
        if (!IsEmpty) Remove(_unwritten, key);
    }

    /// <summary>Summarizes the losses that have not been reported yet.</summary>
    /// <param name="active">Grains that are still active, and count as lost because the silo is exiting.</param>
    /// <param name="openWrites">Writes that have got no answer; most belong to grains that are counted anyway.</param>
    /// <returns>Null if nothing was lost.</returns>
    public Loss? Count(IEnumerable<GrainId> active, int openWrites)
    {
        // Read the active grains first: one that moves to _cutShort meanwhile would otherwise be missed.
        var late = active.ToHashSet();
        late.UnionWith(_cutShort.Keys);
        var unwritten = _unwritten.ToArray();
        var failed = unwritten.Select(state => state.Value).Where(grain => !late.Contains(grain)).ToHashSet();
        var failures = Math.Max(failed.Count, openWrites - late.Count);
        if (late.Count + failures == 0) return null;
        var names = string.Join(", ", failed.Concat(late).Take(Named));
        return new(
            late.Count + failures,
            $"{late.Count} were not deactivated in time, and the writes of {failures} failed"
            + (names.Length == 0 ? "." : $" ({names}{(late.Count + failures > Named ? ", ..." : "")}).")
            + (unwritten.Length == 0 ? "" : $" {_reason}"),
            late, [.. unwritten.Select(state => state.Key)]);
    }

    /// <summary>Removes a reported loss, so that it is not counted again.</summary>
    public void Forget(Loss loss)
    {
        foreach (var grain in loss.Late) Remove(_cutShort, grain);
        foreach (var key in loss.Keys) Remove(_unwritten, key);
    }

    private void Add<TKey, TValue>(ConcurrentDictionary<TKey, TValue> table, TKey key, TValue value)
        where TKey : notnull
    {
        if (Volatile.Read(ref _entries) < MaxEntries && table.TryAdd(key, value)) Interlocked.Increment(ref _entries);
    }

    private void Remove<TKey, TValue>(ConcurrentDictionary<TKey, TValue> table, TKey key)
        where TKey : notnull
    {
        if (table.TryRemove(key, out _)) Interlocked.Decrement(ref _entries);
    }

    /// <summary>A summary of the grains that may have lost their states.</summary>
    /// <param name="Details">One or two sentences with the causes.</param>
    /// <param name="Keys">The keys of the states whose writes failed.</param>
    public sealed record Loss(int Grains, string Details, IReadOnlySet<GrainId> Late, string[] Keys);
}
