using System.Globalization;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>Many seeds, and what they add up to.</summary>
/// <param name="what">The kind of simulation.</param>
/// <param name="simulation">The run of a seed in a theme. With the theme null, the seed chooses one.</param>
/// <param name="explain">The same seed once more, with what a reader needs to see what went wrong.</param>
/// <param name="ended">Called after each run, for one at a time.</param>
internal sealed class Search(
    string what,
    Func<int, string?, ISimulation> simulation,
    Func<int, string?, string?> explain,
    Action<ISimulation>? ended = null)
{
    /// <summary>Neighboring seeds draw similar plans: 1 to 15 all have the network that loses most.</summary>
    private const int Stride = 23;

    private const int MostViolations = 10;
    private const long Pace = 30_000;
    private readonly Lock _gate = new();
    private Coverage _coverage;
    private long _operations;
    private long _unknown;
    private int _seeds;

    /// <summary>What went wrong, with the command that repeats it.</summary>
    public List<string> Violations { get; } = [];

    /// <summary>Seeds with a history that took too long to judge.</summary>
    public List<int> Undecided { get; } = [];

    public static Search OfProtocol() => new(
        "the protocol",
        (seed, theme) => new SeedRun(Plan.FromSeed(seed, theme)),
        (seed, theme) => SeedRun.Check(Plan.FromSeed(seed, theme)));

    public static Search OfHosts(Action<ShellWorld>? ended = null) => new(
        "whole hosts",
        (seed, theme) => new ShellRun(ShellPlan.FromSeed(seed, theme)),
        (seed, theme) => ShellRun.Check(ShellPlan.FromSeed(seed, theme)),
        run => ended?.Invoke(((ShellRun)run).World));

    /// <summary>
    /// A fixed number of seeds, or those asked for; it ends at the first violation. It skips the test if KV_THEME
    /// names another theme.
    /// </summary>
    public void Run(string? theme, int usually, int inLongRuns)
    {
        Seeds.SkipUnlessSelected([theme]);
        var (first, count) = Seeds.Asked(usually, inLongRuns);
        // The usual seeds share the machine with other tests.
        var threads = TestKit.Effort.Of(usually: 1, inLongRuns: Environment.ProcessorCount);
        Parallel.For(0, count, new() { MaxDegreeOfParallelism = threads }, (i, loop) =>
        {
            var seed = Seeds.AreChosen ? first + i : ShellPlan.FirstUsualSeed + (i * Stride);
            if (!Try(seed, theme)) loop.Stop();
        });
        Report.Line($"{what}, {theme ?? "mixed"}: {this}");
        Demand();
        Assert.Empty(Undecided);
    }

    /// <summary>New seeds, for KV_SOAK minutes: for a <see cref="SoakFactAttribute"/>.</summary>
    /// <param name="themes">Each seed draws one of them, unless KV_THEME names one.</param>
    public void Soak(IEnumerable<string?> themes)
    {
        string?[] drawn = [.. themes.Where(Seeds.Includes)];
        Seeds.SkipUnlessSelected(drawn);
        var minutes = Seeds.Number("KV_SOAK")!.Value;
        var (start, first) = (Environment.TickCount64, Environment.TickCount & 0x3fffffff);
        var (end, next) = (start + minutes * 60_000L, start + Pace);
        for (var seed = first; Environment.TickCount64 < end && Violations.Count < MostViolations; seed++)
        {
            if (!Try(seed, new Dice(seed).Pick(drawn))) Report.Line(Violations[^1]);
            if (Environment.TickCount64 < next) continue;
            next += Pace;
            Report.Line($"{(Environment.TickCount64 - start) / 60_000.0,6:0.0} min of {what}: {this}");
        }
        Report.Line($"soak of {what} from seed {first}: {this}");
        Demand();
    }

    private void Demand()
    {
        Assert.True(Violations.Count == 0, string.Join('\n', Violations));
        Assert.True(_coverage.IsEnough, $"Only {_coverage}.");
    }

    private bool Try(int seed, string? theme)
    {
        var run = simulation(seed, theme);
        var broken = run.Run();
        lock (_gate) Add(seed, theme, run, isBroken: broken is not null);
        return broken is null;
    }

    private void Add(int seed, string? theme, ISimulation run, bool isBroken)
    {
        ended?.Invoke(run);
        if (run.Judge.Undecided > 0) Undecided.Add(seed);
        _seeds++;
        _operations += run.History.Count;
        _unknown += run.History.Unknown;
        _coverage += run.Judge.Coverage;
        if (!isBroken) return;
        var variable = theme is null ? "" : $"KV_THEME={theme} ";
        Violations.Add($"{explain(seed, theme)}\nrepeat: {variable}./test.sh --seed {seed}");
    }

    public override string ToString()
    {
        var undecided = Undecided.Count == 0 ? "" : $" (seeds {string.Join(", ", Undecided)})";
        return $"{_seeds} seeds, {_operations} operations, {_unknown} of them with an unknown end,"
            + $" {Violations.Count} violations, {Undecided.Count} undecided{undecided}; {_coverage}";
    }
}

/// <summary>
/// What the environment asks for: KV_SEED repeats one seed, KV_SEEDS runs so many, KV_THEME selects one kind of
/// trouble.
/// </summary>
internal static class Seeds
{
    private static string? Theme => Environment.GetEnvironmentVariable("KV_THEME");

    /// <summary>A few seeds that somebody asked for need not show all that the usual ones do.</summary>
    public static bool AreChosen => (Number("KV_SEED") ?? Number("KV_SEEDS")) is not null || Theme is not null;

    /// <summary>Skips the test if KV_THEME selects none of its themes.</summary>
    /// <remarks>The test must be a SkippableFact, a SkippableTheory or a SoakFact; any other would fail.</remarks>
    public static void SkipUnlessSelected(IEnumerable<string?> themes) =>
        Skip.IfNot(themes.Any(Includes), $"KV_THEME selects the theme '{Theme}'.");

    /// <exception cref="InvalidOperationException">KV_THEME names no theme, so nothing would run.</exception>
    public static bool Includes(string? theme) =>
        Theme is null || Themes.All.ContainsKey(Theme) || Aging.KnobRun.Themes.ContainsKey(Theme)
        || Slowness.SlowNodeRun.Themes.Contains(Theme)
            ? Theme is null || Theme == theme
            : throw new InvalidOperationException($"KV_THEME: there is no theme '{Theme}'.");

    /// <param name="usually">How many of them, unless the environment asks for other ones.</param>
    /// <param name="inLongRuns">How many with KV_LONG.</param>
    public static (int First, int Count) Asked(int usually, int inLongRuns)
    {
        if (Number("KV_SEED") is { } seed) return (seed, 1);
        return (1, Number("KV_SEEDS") ?? TestKit.Effort.Of(usually, inLongRuns));
    }

    public static int? Number(string variable) =>
        int.TryParse(
            Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
}

/// <summary>
/// What a run shows besides its verdict: a test's own output is not seen, so it goes to the file that
/// KV_REPORT names.
/// </summary>
internal static class Report
{
    private static readonly Lock Gate = new();

    public static void Control(string name, string by) => Line($"  caught {by}: {name}");

    public static void Line(string text)
    {
        if (Environment.GetEnvironmentVariable("KV_REPORT") is not { Length: > 0 } file) return;
        lock (Gate) File.AppendAllText(file, text + '\n');
    }
}
