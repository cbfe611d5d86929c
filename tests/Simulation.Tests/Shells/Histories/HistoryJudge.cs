using OrleansKv.Consensus;
using OrleansKv.Replication.Watching;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Compares the histories that were shown of one key with its chosen changes. It knows these from the ids in the chosen
/// entries and from what the clients sent, not from any history.
/// </summary>
/// <param name="count">The revisions that its policy keeps besides the current one.</param>
internal sealed class HistoryJudge(ShellWorld world, Key key, int count)
{
    private readonly Dictionary<OperationId, (Change Change, long SentAt)> _sent = [];
    private readonly List<Action<AppliedChange[]>> _checks = [];
    private long _acknowledged;
    private long _purgedBelow;
    private long _coveredAt = long.MaxValue;
    private bool _mayBePurged;

    public Key Key => key;

    public int Count => count;

    /// <summary>The histories with earlier revisions that were judged.</summary>
    public int Judged { get; private set; }

    /// <summary>Its policy was acknowledged.</summary>
    public void Covered() => _coveredAt = world.Stamp();

    public void Sent(Change change) => _sent[change.Id] = (change, world.Stamp());

    public void Acknowledged(long revision) => _acknowledged = Math.Max(_acknowledged, revision);

    /// <returns>What to call if the purge that begins now is acknowledged.</returns>
    public Action Purging()
    {
        var current = _acknowledged;
        _mayBePurged = true;
        return () => _purgedBelow = Math.Max(_purgedBelow, current);
    }

    /// <returns>What to call with the answer to the read that begins now.</returns>
    public Action<KeyHistory> Reading()
    {
        var (newest, oldest) = (_acknowledged, _purgedBelow);
        return shown =>
        {
            var answeredAt = world.Stamp();
            _checks.Add(chosen => Check(chosen, shown, newest, oldest));
            if (shown.Revisions is [var current, ..])
                _checks.Add(chosen => CheckExpiries(chosen, current.Revision, answeredAt));
        };
    }

    /// <summary>A watch that began before the first change must have received each one, or a gap for it.</summary>
    public void Watched(List<WatchEvent> events) => _checks.Add(chosen =>
    {
        // A watch that has forgotten a key may repeat its revisions, and the client drops those (rule R139).
        var remembered = RevisionTrail.Generation;
        if (remembered < world.Keys.Count)
            events = [.. events.Where((one, i) => events.Take(i).All(earlier => earlier.Revision < one.Revision))];
        var next = 0;
        foreach (var (i, one) in events.Index())
        {
            var at = Array.FindIndex(chosen, change => change.Revision == one.Revision);
            Demand(one.Kind == WatchKind.Gap ? at >= next : at == next, $"a watch skips or repeats at {one.Revision}");
            next = at + 1;
            if (one.Kind == WatchKind.Gap) Demand(MayBeDropped(chosen), $"a gap in what is kept: {one.Reason}");
            else Expect(ValueOf(chosen[at]), one.Value, $"the value of {key} at {one.Revision} in a watch");
            if (one.Kind != WatchKind.Gap && i > 0) Expect(events[i - 1].Revision, one.Previous, "the predecessor");
        }
        Demand(next == chosen.Length, "a watch lacks the last changes");
    });

    public void Judge()
    {
        var chosen = world.Witness.Changes(key).ToArray();
        CheckExpiries(chosen, long.MaxValue, world.Stamp());
        _checks.ForEach(check => check(chosen));
        _checks.Clear();
    }

    /// <summary>Each expiry up to a revision must have been due by the time that revision was seen.</summary>
    private void CheckExpiries(AppliedChange[] chosen, long revision, long seenAt)
    {
        foreach (var (i, change) in chosen.Index())
            if (change.Revision <= revision && KindOf(change) == RevisionKind.Expire)
                Demand(i > 0 && IsDue(chosen[i - 1], seenAt), $"revision {change.Revision} expires a value early");
    }

    /// <summary>Whether a client sent the change with a time to live that may have ended by that time.</summary>
    private bool IsDue(AppliedChange change, long time) => _sent.TryGetValue(change.Id, out var sent)
        && world.TimeToLiveOf(sent.Change)?.Between(sent.SentAt, long.MaxValue).DueAt < time;

    /// <param name="newest">This revision was acknowledged before the read began.</param>
    /// <param name="oldest">A purge of those below this one was acknowledged before it.</param>
    private void Check(AppliedChange[] chosen, KeyHistory shown, long newest, long oldest)
    {
        var current = shown.Revisions is [var first, ..] ? first.Revision : 0;
        Demand(current >= newest, $"a history ends at {current}, after {newest} was acknowledged");
        var upTo = chosen.Where(change => change.Revision <= current).Reverse().ToArray();
        var tail = upTo.Take(shown.Revisions.Count).ToArray();
        Expect(
            string.Join(' ', tail.Select(change => $"{change.Revision}:{KindOf(change)}:{Text(ValueOf(change))}")),
            string.Join(' ', shown.Revisions.Select(one => $"{one.Revision}:{one.Kind}:{Text(one.Value)}")),
            $"the history of {key}");
        if (tail is not [.. var later, var last]) return;
        Demand(later.Length <= count, "a history reaches further back than it may");
        Demand(later.Length == 0 || last.Revision >= oldest, $"revision {last.Revision} is shown after its purge");
        Demand(IsReason(shown.Cut, later.Length, last, upTo.Length), $"it ends at {last.Revision} for {shown.Cut}");
        var times = shown.Revisions.Select(one => one.Time).ToArray();
        Demand(times.SequenceEqual(times.OrderDescending()), "the times of a history are not in order");
        if (later.Length > 0) Judged++;
    }

    private bool IsReason(HistoryCut cut, int earlier, AppliedChange oldest, int all) => cut switch
    {
        HistoryCut.None => earlier + 1 == all,
        HistoryCut.Count => earlier == count,
        HistoryCut.Age => MayHaveAged,
        HistoryCut.Purge => _mayBePurged,
        HistoryCut.NoPolicy => _sent.TryGetValue(oldest.Id, out var sent) ? sent.SentAt < _coveredAt : IsCoveredLate,
        _ => false,
    };

    private bool MayBeDropped(AppliedChange[] chosen) =>
        count < chosen.Length || IsCoveredLate || _mayBePurged || MayHaveAged;

    /// <summary>Whether the history of a deleted key can have become overdue, which takes a tiny knob.</summary>
    private bool MayHaveAged => world.Now > Limits.DeletedHistoryAge.TotalMilliseconds
        && world.Witness.Changes(key).Any(change => KindOf(change) != RevisionKind.Put);

    private bool IsCoveredLate => _sent.Values.Any(sent => sent.SentAt < _coveredAt);

    private static string? Text(Value? value) => TransactionHistory.TextOf(value);

    private Value? ValueOf(AppliedChange change) => _sent.GetValueOrDefault(change.Id).Change?.Value;

    /// <summary>Only an expiry has an id that no client has sent.</summary>
    private RevisionKind KindOf(AppliedChange change) => !_sent.ContainsKey(change.Id) ? RevisionKind.Expire
        : ValueOf(change) is null ? RevisionKind.Delete
        : RevisionKind.Put;

    private void Demand(bool holds, string otherwise)
    {
        if (!holds) throw new Violation(key, $"{key}: {otherwise}");
    }
}
