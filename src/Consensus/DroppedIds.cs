namespace OrleansKv.Consensus;

/// <summary>
/// The ids that chosen entries of busy keys have lately dropped (rule R70). With them a node can find out what became
/// of a change that the 16 ids of an entry no longer cover.
/// </summary>
/// <remarks>
/// Thread-safe. In memory only, and evicted first in, first out. What is missing makes an outcome unknown, never wrong.
/// </remarks>
/// <param name="capacity">The most ids that are kept; each takes about 100 bytes, and holds its key.</param>
public sealed class DroppedIds(int capacity = 32_768)
{
    /// <summary>Milliseconds for which a change may be looked for: twice the default timeout of an operation.</summary>
    private const long Recent = 5000;

    private readonly Queue<Dropped> _dropped = new();

    /// <summary>Whether the entry has dropped an id so soon that its sender may still be waiting.</summary>
    public static bool IsBusy(Entry entry) =>
        entry.SinceTime != 0 && entry.Applied.LatestTime - entry.SinceTime < Recent;

    /// <summary>
    /// Keeps the ids that an accept drops from a row, if it is of the same term: a proposer sends another accept under
    /// its term only once the last one is chosen (rule R9).
    /// </summary>
    public void Add(Register? row, Request.Accept accept)
    {
        if (row?.Entry is { } entry && accept.Ballot > row.Accepted && accept.Ballot.Term == row.Accepted.Term)
            Add(accept.Key, entry, accept.Entry);
    }

    /// <summary>Keeps the ids that an entry has and a later one lacks.</summary>
    /// <param name="chosen">It must be known to be chosen: otherwise its changes may never have taken effect.</param>
    public void Add(Key key, Entry chosen, Entry later)
    {
        if (later.Since <= chosen.Since || !IsBusy(later)) return;
        var before = chosen.SinceTime;
        lock (_dropped)
            for (var changes = chosen.Applied.WithoutValues(); changes.TryNext(out var change);)
            {
                if (change.Revision > later.Since) return;
                if (_dropped.Count == capacity) _dropped.Dequeue();
                _dropped.Enqueue(new(key, change, before));
                before = Math.Max(before, change.SentBy);
            }
    }

    /// <summary>Looks for a change below a horizon, revision by revision, until one is missing.</summary>
    internal Recollection Recall(IdQuery query)
    {
        var known = new Dictionary<long, Dropped>();
        lock (_dropped)
            foreach (var dropped in _dropped)
                if (Math.Max(dropped.TimeBefore, dropped.Change.SentBy) >= query.Mark.Milliseconds
                    && dropped.Key == query.Key)
                    known[dropped.Change.Revision] = dropped;
        var horizon = query.Horizon;
        while (!horizon.Covers(query.Mark) && known.TryGetValue(horizon.Revision, out var next))
        {
            if (next.Change.IsOf(query.Id, query.Fingerprint))
                return new(next.Change.Result ?? (WriteResult)OutcomeTable.Forgotten, horizon);
            horizon = new(horizon.Revision - 1, new(next.TimeBefore));
        }
        return new(null, horizon);
    }

    /// <param name="TimeBefore">The latest time of the changes before it.</param>
    private readonly record struct Dropped(Key Key, AppliedChange Change, long TimeBefore);
}

/// <summary>Asks whether a change is among the dropped ids of its key.</summary>
/// <param name="Mark">If it was applied, it was recorded with this time or a later one.</param>
/// <param name="Horizon">It is not among the changes that this covers.</param>
internal sealed record IdQuery(Key Key, OperationId Id, uint Fingerprint, UnixTime Mark, IdHorizon Horizon);

/// <param name="Result">Of the change; null if it was not found.</param>
/// <param name="Horizon">If it was not found, it is not among the changes that this covers.</param>
internal sealed record Recollection(WriteResult? Result, IdHorizon Horizon);
