using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// A clear has reached only the node that sends an attempt. The owner and the third replica could still choose the
/// change in the old epoch; the closing then finds an empty register in the new one, and the change is repeated.
/// </summary>
internal static class FencedEpoch
{
    /// <returns>Null when the change is applied at most once.</returns>
    public static string? Check(int seed)
    {
        var attempt = BusyKey.Put(seed) with { Fence = new(Counter: 100, Epoch: 2, Mark: new(1)) };
        var first = Batch.Apply(Entry.Unwritten(1, 0), [new(attempt, long.MaxValue)]);
        var lookup = new OutcomeLookup(attempt.Change.Id, 0, attempt.Fence);
        var closed = Batch.Apply(Entry.Unwritten(2, first.Entry.Revision), [new(lookup, long.MaxValue)]);
        if (closed.Items[0].Result is not Outcome.Fenced { Epoch: 2 } report
            || !report.Horizon.Covers(attempt.Fence.Mark))
            return "the scenario has changed";
        return first.IsAltered ? "a change that was applied counts as not applied" : null;
    }
}

/// <summary>
/// The sender of an attempt sees a time that is an hour ahead of the owner's. The owner applies it and sixteen more
/// changes, and its answer is lost.
/// </summary>
internal static class SlowProposerClock
{
    /// <returns>Null when the entry shows that it may have dropped the change.</returns>
    public static string? Check(int seed)
    {
        var attempt = BusyKey.Put(1) with { Fence = new(seed, 1, new(BusyKey.Time + 3_600_000)) };
        var entry = BusyKey.After(Batch.Apply(Entry.Unwritten(1, 0), [new(attempt, long.MaxValue)]).Entry, 2, 16);
        if (entry is not { Revision: 17, Since: 1 }) return "the scenario has changed";
        return entry.Horizon.Covers(attempt.Fence.Mark) ? "a change that was applied counts as not applied" : null;
    }
}

/// <summary>
/// Change 1 is in an entry that only A holds. A proposer adopts it and adds changes, but its accept is lost as well.
/// Then B and C choose other changes at the same revisions. No node may remember change 1 as applied.
/// </summary>
internal static class UnchosenIds
{
    /// <returns>Null when it is not found.</returns>
    public static string? Check(int seed)
    {
        var (atA, unchosen) = (new DroppedIds(), BusyKey.After(Entry.Unwritten(1, 0), 1, 1));
        var row = new Register(new(1, new(1), 1, 1), new(1, new(1), 1, 1), unchosen);
        var proposer = new Proposer(BusyKey.Key, new CountedTerms(), new Random(seed), ProposerTiming.Default)
        {
            DroppedIds = atA,
        };
        foreach (var number in Enumerable.Range(101, 16)) proposer.Submit(new(BusyKey.Put(number), long.MaxValue), 0);
        var prepare = proposer.TakeEffects().OfType<Effect.Broadcast>().Single();
        proposer.Receive(new(1), prepare.Round, new Reply.Promise(row.Accepted, unchosen, 1), 0);
        proposer.Receive(new(2), prepare.Round, new Reply.Promise(Ballot.None, null, 0), 0);

        var chosen = BusyKey.After(Entry.Unwritten(1, 0), 201, 17);
        atA.Add(row, new(BusyKey.Key, 1, new(50, new(2), 1, 2), chosen));

        return atA.Recall(BusyKey.Query(1, chosen)).Result is { } result ? $"a change that was lost is {result}" : null;
    }
}

/// <summary>A replica has missed the accept with changes 17 to 32. It cannot say that one of them never was.</summary>
internal static class MissedIds
{
    /// <returns>Null when its answer leaves the change in doubt.</returns>
    public static string? Check(int seed)
    {
        var (dropped, ballot) = (new DroppedIds(), new Ballot(seed, new(1), 1, 1));
        var row = new Register(ballot, ballot, BusyKey.After(Entry.Unwritten(1, 0), 1, 16));
        foreach (var (seq, count) in new[] { (3, 32), (4, 16) })
        {
            var next = BusyKey.After(row.Entry!, (int)row.Entry!.Revision + 1, count);
            dropped.Add(row, new(BusyKey.Key, 1, ballot with { Seq = seq }, next));
            row = new(ballot with { Seq = seq }, ballot with { Seq = seq }, next);
        }
        var query = BusyKey.Query(20, row.Entry!) with { Mark = new(BusyKey.Time + 10) };
        return dropped.Recall(query).Horizon.Covers(query.Mark) ? "a change that was applied is not found" : null;
    }
}

/// <summary>A key whose change n is sent n milliseconds after the start.</summary>
internal static class BusyKey
{
    public const long Time = 1_000_000;

    public static readonly Key Key = Key.From("k");

    public static ChangeAttempt Put(int number) =>
        new(Change.Set(new(1, (ulong)number), Attempt.ValueOf(number))) { LastSentBy = new(Time + number) };

    public static Entry After(Entry start, int first, int count) => Batch.Apply(
        start, Enumerable.Range(first, count).Select(number => new Proposal(Put(number), long.MaxValue))).Entry;

    public static IdQuery Query(int number, Entry chosen) =>
        new(Key, Put(number).Change.Id, 0, new(Time), chosen.Horizon);
}
