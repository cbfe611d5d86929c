namespace OrleansKv.Simulation;

/// <summary>What clients asked and were told, in the order of the world's stamps.</summary>
internal sealed class History(SimulatedWorld world)
{
    private readonly List<Attempt> _attempts = [];

    public int Count => _attempts.Count;

    public IReadOnlyList<Attempt> Attempts => _attempts;

    /// <summary>Attempts whose client knows how they ended.</summary>
    public int Known => _attempts.Count(a => a.Ending != Ending.Unknown);

    /// <summary>Attempts with an unknown outcome.</summary>
    public int Unknown => _attempts.Count(a => a.Ending == Ending.Unknown && !a.IsVoid);

    public ValueChanges Values { get; } = new(world);

    public Attempt Begin(Key key, Change change) => Add(new(world.Stamp(), KindOf(change), key, change)
    {
        Expected = Values.ExpectedBy(change.Condition),
        TimeToLive = world.TimeToLiveOf(change),
    });

    private static OperationKind KindOf(Change change) =>
        change.Kind != ChangeKind.Write ? Enum.Parse<OperationKind>($"{change.Kind}")
        : change.Value is null ? OperationKind.Delete
        : OperationKind.Put;

    public Attempt BeginGet(Key key) => Add(new(world.Stamp(), OperationKind.Get, key, null));

    public Attempt BeginClear() => Add(new(world.Stamp(), OperationKind.Clear, null, null));

    /// <summary>The client was told; what it was told is held against what was chosen.</summary>
    public void End(Attempt attempt, Outcome result)
    {
        world.Note(attempt.Key, $"client is told: {attempt.Kind} {attempt.Change?.Id} {result}");
        attempt.End(world.Stamp(), result);
        if (result is Outcome.Committed done && attempt is { Key: { } key, Change: { } change })
            world.Acknowledged(key, change, done.Revision);
    }

    public void End(Attempt attempt, ReadResult result)
    {
        world.Note(attempt.Key, $"client is told: {result}");
        attempt.End(world.Stamp(), result);
        if (result is not ReadResult.Found found) return;
        attempt.ExpiresAt = world.TimeOf(found.ExpiresAt?.ToUnixTimeMilliseconds());
        world.Shown(attempt.Key!.Value, found.Revision, found.Value);
        Values.Saw(attempt.Key.Value, found.Value);
    }

    /// <summary>Records that every clear that was left without an outcome has taken effect, or never will.</summary>
    public void SettleClears()
    {
        foreach (var attempt in _attempts)
            if (attempt is { Kind: OperationKind.Clear, Ending: Ending.Unknown, IsEnded: true, IsVoid: false })
                attempt.Settle(world.Stamp());
    }

    /// <summary>
    /// Whether the requests so far explain the expiry that a watch or a backup shows with a value. It must come from
    /// the put of that value, unless the key also gets other kinds of change.
    /// </summary>
    /// <param name="shown">In the time of the history.</param>
    public bool MayExpireAt(Key key, Value value, long shown)
    {
        // Refused changes count too: a backup may have a value that only a minority has stored (rule R82).
        var writes = _attempts.FindAll(a => a.Key == key && a.Change is { IsDelete: false });
        if (writes.TrueForAll(a => a.Kind == OperationKind.Put)) writes.RemoveAll(a => !value.Equals(a.Change!.Value));
        var now = world.Stamp();
        return writes.Exists(a => Expiry.MayShow(a.TimeToLive?.Between(a.Invoked, now), shown));
    }

    /// <summary>Whether a client's delete may have produced this revision.</summary>
    public bool MayBeDeletedAt(Key key, long revision) => ChangesOf(key).Any(a => a.Change!.IsDelete
        && (a.Ending == Ending.Unknown || (a.Ending == Ending.Committed && a.Revision >= revision)));

    /// <summary>Whether the end of a time to live that a client has sent may have produced this revision.</summary>
    public bool MayHaveExpiredAt(Key key, long revision)
    {
        if (ChangesOf(key).Any(a => a.Ending == Ending.Committed && a.Revision == revision)) return false;
        var now = world.Stamp();
        return ChangesOf(key).Any(a => a.TimeToLive?.Between(a.Invoked, now).DueAt < now);
    }

    private IEnumerable<Attempt> ChangesOf(Key key) =>
        _attempts.Where(a => a.Key == key && a is { Change: not null, IsVoid: false });

    /// <summary>A clear is in the history of every key but those of the store itself (rule R50).</summary>
    private IEnumerable<Attempt> AttemptsAt(Key key) =>
        _attempts.Where(a => (a.Key is { } own ? own == key : !key.IsSystem) && !a.IsVoid);

    /// <summary>
    /// The history of one key; a clear is in every key's. Attempts at one change that were told the same
    /// revision
    /// are one operation: it happened once, after the first of them was called and before the first was
    /// answered.
    /// What a client was not told, the disks know: an unknown change that was never chosen never happened,
    /// and one
    /// that was has a revision. Without that the number of orders to try would double with every unknown.
    /// </summary>
    public IEnumerable<Operation> Of(Key key)
    {
        var mine = AttemptsAt(key).ToList();
        foreach (var attempt in mine)
            if (attempt.Change is null || attempt.Ending == Ending.ConditionFailed)
                yield return attempt.ToOperation();
        var changes = mine.Where(a => a.Change is not null);
        foreach (var same in changes.GroupBy(a => (a.Change!.Id, a.Change.Fingerprint)))
            foreach (var revision in world.Revisions(key, same.First().Change!))
                yield return Applied([.. same], revision);
    }

    /// <summary>
    /// The history of a key by what clients were told and nothing else: a change without an answer may have taken
    /// effect once, at any later time, or never, and its revision is unknown.
    /// </summary>
    public IEnumerable<Operation> Told(Key key)
    {
        var others = AttemptsAt(key).Where(a => a.Change is null || a.Ending == Ending.ConditionFailed);
        var changes = _attempts.Where(a => a.Key == key && a.Change is not null).GroupBy(a => a.Change!.Id);
        return others.Select(a => a.ToOperation()).Concat(changes.SelectMany(same => Effects([.. same])));
    }

    /// <summary>
    /// The effects that the attempts under one id had, or may have had. If each retry states its age, there is at most
    /// one. Otherwise each attempt may have its own (docs/retries.md, Retries without an age).
    /// </summary>
    private IEnumerable<Operation> Effects(List<Attempt> same)
    {
        var revisions = same.Where(a => a.Ending == Ending.Committed).Select(a => a.Revision).Distinct().ToList();
        var unknown = same.Where(a => a is { Ending: Ending.Unknown, IsVoid: false }).Select(a => a.ToOperation());
        var effects = revisions.Select(revision => Applied(same, revision)).Concat(unknown);
        if (same.Count(a => a.Change!.RepeatAge == TimeSpan.Zero) > 1) return effects.Concat(Forgotten(same));
        if (same.DistinctBy(a => a.Change!.RepeatAge).Count() < same.Count) return effects;
        if (revisions is [var first, var second, ..])
            throw new Violation(same[0].Key, $"{same[0].Change!.Id} was acknowledged at {first} and at {second}");
        return effects.Take(1);
    }

    /// <summary>
    /// The effects that overlapping attempts without an age can hide behind one answer. The first takes effect, and its
    /// id is forgotten. The second takes effect too, and the first, which is still under way, finds its id there.
    /// </summary>
    private IEnumerable<Operation> Forgotten(List<Attempt> same) =>
        from tellings in same.Where(a => a.Ending == Ending.Committed).GroupBy(a => a.Revision)
        let answered = tellings.Min(a => a.Returned)
        from attempt in tellings.Where(a => a.Invoked < answered).SkipLast(1)
        where MayForget(attempt, answered)
        select attempt.ToOperation() with { Outcome = Ending.Settled, Returned = answered, Revision = 0 };

    /// <summary>A key forgets the id of an attempt only through another change, a clear or an expiry.</summary>
    private bool MayForget(Attempt attempt, long until) => AttemptsAt(attempt.Key!.Value)
        .Where(other => other.Kind != OperationKind.Get && other.Invoked < until)
        .Any(other => other.TimeToLive is not null
            || (other.Change?.Id != attempt.Change!.Id && other.Returned > attempt.Invoked));

    private static Operation Applied(List<Attempt> same, long revision)
    {
        var tellings = same.Where(a => a.Ending == Ending.Committed && a.Revision == revision).ToList();
        var told = tellings.MinBy(a => a.Returned);
        if (tellings.Find(a => a.Answer != told!.Answer) is { } other)
            throw new Violation(
                other.Key, $"{other.Change!.Id} was told {other.Answer} and {told!.Answer}", other.Returned);
        var operation = (told ?? same[0]).ToOperation() with { Invoked = same.Min(a => a.Invoked) };
        return told is not null
            ? operation
            : operation with { Outcome = Ending.Unknown, Returned = long.MaxValue, Revision = revision };
    }

    private Attempt Add(Attempt attempt)
    {
        _attempts.Add(attempt);
        world.Note(attempt.Key, $"client asks: {attempt.Kind} {attempt.Change}");
        return attempt;
    }
}
