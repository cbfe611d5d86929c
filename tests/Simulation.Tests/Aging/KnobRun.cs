using OrleansKv.Simulation.Retries;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Aging;

/// <summary>
/// One seed of whole hosts with drawn <see cref="Knobs"/>. This works only in the recompiled sources, where
/// <c>KnobRewriter</c> has made the product call this class. The values are static, so seeds run one at a time.
/// </summary>
internal static class KnobRun
{
    /// <summary>The run of a seed in each theme. It returns null if every promise was kept.</summary>
    public static readonly SortedDictionary<string, Func<int, string?>> Themes = AllThemes();

    /// <summary>The tiny value of each knob in this seed; null: the real one.</summary>
    private static readonly long?[] Values = new long?[Knobs.All.Count];

    /// <summary>What each condition on a knob has evaluated to, in all seeds so far.</summary>
    private static readonly HashSet<(int Knob, int Place, bool Outcome)> Outcomes = [];
    private static readonly bool[] IsReached = new bool[Knobs.All.Count];
    private static Coverage _coverage;
    private static bool _isRunning;

    /// <returns>Null if every promise was kept; otherwise the violation and the tiny knobs.</returns>
    public static string? CheckTheme(int seed, string theme)
    {
        _isRunning = true;
        try
        {
            if (Themes[theme](seed) is not { } broken) return null;
            var tiny = Knobs.All.Zip(Values).Where(drawn => drawn.Second is not null);
            return $"{broken}\nknobs: {string.Join(", ", tiny.Select(drawn => $"{drawn.First}={drawn.Second}"))}";
        }
        finally
        {
            _isRunning = false;
            Array.Clear(Values);
        }
    }

    /// <summary>Draws the knobs for a cluster that is about to start. Does nothing in other kinds of run.</summary>
    public static void DrawFor(ShellPlan plan)
    {
        if (!_isRunning) return;
        var dice = new Dice(unchecked((plan.Seed * 7919) + 3));
        // With all knobs tiny, some would hide the branches of others.
        var share = dice.Pick(0.2, 0.5, 0.9);
        for (var i = 0; i < Values.Length; i++)
            Values[i] = dice.Chance(share) ? Knobs.All[i].Tiny(plan, dice) : null;
        var required = Knobs.All.Where((_, i) => Values[i] is not null).Select(knob => knob.Requires).ToHashSet();
        foreach (var (i, knob) in Knobs.All.Index())
            if (required.Contains(knob))
                Values[i] ??= knob.Tiny(plan, dice);
    }

    /// <summary>The knobs whose branch no seed has taken so far.</summary>
    public static string[] Unreached() => [.. Knobs.All.Where((_, i) => !IsReached[i]).Select(knob => $"{knob}")];

    /// <summary>Adds to the histories of all seeds so far. Does nothing in other kinds of run.</summary>
    public static void Judged(Coverage added)
    {
        if (_isRunning) _coverage += added;
    }

    /// <summary>How many histories were decided so far, in types that the original assembly can read.</summary>
    public static (bool IsEnough, string Figures) Histories() => (_coverage.IsEnough, $"{_coverage}");

    public static int Value(int knob, int real) => (int)(Values[knob] ?? real);

    public static long Value(int knob, long real) => Values[knob] ?? real;

    public static TimeSpan Value(int knob, TimeSpan real) =>
        Values[knob] is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : real;

    /// <summary>Records the use of a knob that no condition depends on.</summary>
    public static T Used<T>(int knob, T value)
    {
        IsReached[knob] |= Values[knob] is not null;
        return value;
    }

    /// <summary>Records the outcome of a condition on a knob.</summary>
    /// <param name="place">Tells the conditions of one knob apart.</param>
    public static bool Decided(int knob, int place, bool outcome)
    {
        if (_isRunning && !IsReached[knob] && Outcomes.Add((knob, place, outcome)))
            IsReached[knob] = Outcomes.Contains((knob, place, !outcome));
        return outcome;
    }

    /// <summary>Records whether there is more than one chunk.</summary>
    public static IEnumerable<T> Chunked<T>(int knob, IEnumerable<T> chunks) => chunks.Select((chunk, index) =>
    {
        IsReached[knob] |= index > 0;
        return chunk;
    });

    private static SortedDictionary<string, Func<int, string?>> AllThemes()
    {
        var all = new SortedDictionary<string, Func<int, string?>>(StringComparer.Ordinal)
        {
            ["mixed"] = ShellRun.Check,
            ["retries"] = RetryRun.Check,
            ["fleet"] = FleetRun.Check,
            ["histories"] = HistoryRun.Check,
            ["watched-histories"] = seed => HistoryRun.CheckTheme(seed, HistoryRun.Watched),
            ["full-histories"] = seed => HistoryRun.CheckTheme(seed, HistoryRun.Full),
        };
        foreach (var theme in ShellThemes.All.Keys) all[theme] = seed => ShellRun.CheckTheme(seed, theme);
        foreach (var theme in LastingFault.All.Keys) all[theme] = seed => LastingFaultRun.CheckTheme(seed, theme);
        return all;
    }
}
