namespace OrleansKv.Simulation;

/// <summary>
/// Checks the history of each key against the model twice: with what the disks know of unanswered changes, which is
/// always decided, and by the clients' answers alone, which may have too many orders to try.
/// </summary>
internal sealed class Judge(History history)
{
    private const int BudgetAlone = 20_000;

    public Coverage Coverage { get; private set; }

    /// <summary>Histories that took too long to judge: they show nothing.</summary>
    public int Undecided { get; private set; }

    public Violation? Check(IEnumerable<Key> keys)
    {
        foreach (var key in keys)
            if ((CheckKnown(key) ?? CheckTold(key)) is { } broken)
                return broken;
        return null;
    }

    /// <summary>Checks the histories of a run that has enough keys to bound the undecided share by itself.</summary>
    /// <exception cref="Violation">A history is wrong, or too many are undecided.</exception>
    public void Demand(IEnumerable<Key> keys)
    {
        if (Check(keys) is { } broken) throw broken;
        if (Undecided > 0 || !Coverage.IsEnough) throw new Violation(null, $"{Undecided} undecided; {Coverage}");
    }

    /// <summary>Counts a history that was judged by the clients' answers alone.</summary>
    /// <param name="unknown">The number of its operations without an answer.</param>
    public void Count(bool isDecided, int unknown)
    {
        Coverage added = isDecided ? new(Alone: 1, unknown, GaveUp: 0) : new(Alone: 0, Unknown: 0, GaveUp: 1);
        Coverage += added;
        Aging.KnobRun.Judged(added);
    }

    private Violation? CheckKnown(Key key)
    {
        if (InnerChecks.AreOff) return null;
        var known = history.Of(key).OrderBy(o => o.Invoked).ToList();
        var holds = Linearizability.TryHolds(known, Linearizability.MostStates);
        if (holds is null) Undecided++;
        return holds is false ? Unexplained(key, known) : null;
    }

    private Violation? CheckTold(Key key)
    {
        var told = history.Told(key).OrderBy(o => o.Invoked).ToList();
        var holds = told.Count > Linearizability.MostOperations ? null : Linearizability.TryHolds(told, BudgetAlone);
        Count(isDecided: holds is not null, told.Count(o => o.IsOptional));
        return holds is false ? Unexplained(key, told) : null;
    }

    private static Violation Unexplained(Key key, List<Operation> operations)
    {
        var first = Linearizability.FirstUnexplained(operations);
        var before = operations.Where(o => o.Invoked <= first.Returned);
        return new(
            key,
            $"no order of the operations explains {first}:\n{string.Join('\n', before)}",
            first.Returned);
    }
}

/// <summary>How histories were checked, one key of one seed each.</summary>
/// <param name="Alone">By what clients were told and nothing else.</param>
/// <param name="Unknown">Operations among those whose client never learned how they ended.</param>
/// <param name="GaveUp">Too long or too uncertain for that, and so checked only with what the disks know.</param>
internal readonly record struct Coverage(long Alone, long Unknown, long GaveUp)
{
    /// <summary>Whether the clients' answers decided 99 histories in 100. A few seeds may miss one more.</summary>
    public bool IsEnough => GaveUp <= 1 + ((Alone + GaveUp) / 100);

    public static Coverage operator +(Coverage a, Coverage b) =>
        new(a.Alone + b.Alone, a.Unknown + b.Unknown, a.GaveUp + b.GaveUp);

    public override string ToString() =>
        $"{Alone} of {Alone + GaveUp} histories decided by the clients' answers alone, with {Unknown} answers missing";
}

/// <summary>A promise of the design was broken.</summary>
/// <param name="Key">Null: not about one key.</param>
/// <param name="stamp">When it showed; MaxValue: at the end of the trace.</param>
internal sealed class Violation(Key? key, string message, long stamp = long.MaxValue) : Exception(message)
{
    public Key? Key { get; } = key;

    public long Stamp { get; } = stamp;
}

/// <summary>One seed of one kind of simulation.</summary>
internal interface ISimulation
{
    History History { get; }

    Judge Judge { get; }

    /// <returns>Null when every promise was kept.</returns>
    Violation? Run();

    /// <summary>Runs a seed, and if it fails, runs it again with a trace.</summary>
    /// <returns>Null when every promise was kept, else what a reader needs to see why not.</returns>
    static string? Explain(int seed, object plan, Func<Trace?, ISimulation> create)
    {
        if (create(null).Run() is not { } found) return null;
        if (Trace.IsSkipped) return $"seed {seed}: {found.Message}";
        var trace = new Trace();
        return create(trace).Run() is { } broken
            ? $"seed {seed}: {broken.Message}\n{plan}\n{string.Join('\n', trace.Tail(broken.Key, broken.Stamp))}"
            : $"seed {seed} fails only without a trace: the simulation is not deterministic";
    }
}
