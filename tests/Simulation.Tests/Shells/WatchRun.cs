namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Whole hosts whose keys are watched. They run only in the assembly of the negative controls, because only there does
/// the feed wait in the loop of the simulation (Mutants/Sources.cs).
/// </summary>
internal static class WatchRun
{
    private static readonly string[] Themes = ["slow-feed", "new-watches", "erased"];

    /// <returns>Null when every promise was kept, else what a reader needs to see why not.</returns>
    public static string? Check(int seed) => CheckTheme(seed, ThemeOf(seed));

    /// <inheritdoc cref="Check(int)"/>
    public static string? CheckTheme(int seed, string theme) => ShellRun.Check(PlanOf(seed, theme));

    public static string ThemeOf(int seed) => Themes[seed % Themes.Length];

    public static ShellPlan PlanOf(int seed, string theme)
    {
        var dice = new Dice(seed * 41 + 17);
        var plan = Watched(ShellPlan.Swarm(seed, dice));
        return theme switch
        {
            "slow-feed" => SlowFeed(plan),
            "new-watches" => NewWatches(plan),
            _ => Erased(plan),
        };
    }

    /// <summary>Many keys and few writes of each: a later one hides what was not delivered.</summary>
    private static ShellPlan Watched(ShellPlan plan) => plan with
    {
        Watchers = 4,
        Keys = 8,
        Clients = 4,
        OperationsPerClient = 10,
        ThinkTime = 60,
        Read = 0.05,
        List = 0,
        Clear = plan.Clear / 4,
        GoesBackward = false,
    };

    /// <summary>Nodes that were cut off catch up while their feeds read the disk, slowly.</summary>
    private static ShellPlan SlowFeed(ShellPlan plan) => plan with
    {
        SlowRead = 0.3,
        WatchEnds = 0.05,
        Keys = 20,
        OperationsPerClient = 20,
        Delay = 2,
        Late = 0,
        SyncTime = 2,
        SlowSync = 0,
        CrashEvery = 0,
        PauseEvery = 0,
        PartitionEvery = 300,
        Timing = plan.Timing with { CatchUp = 30, Grace = 10_000 },
    };

    /// <summary>Watches begin while accepts have reached one replica, and catch-up takes long.</summary>
    private static ShellPlan NewWatches(ShellPlan plan) => plan with
    {
        NewWatch = 0.7,
        ThinkTime = 20,
        CrashEvery = 200,
        RestartAfter = 50,
        PartitionEvery = 200,
        Timing = plan.Timing with { CatchUp = 1000, Grace = 10_000 },
    };

    /// <summary>Deletions are erased while a client is slow to take the first event.</summary>
    private static ShellPlan Erased(ShellPlan plan) => plan with
    {
        Delete = 0.6,
        CrashEvery = 0,
        PartitionEvery = 0,
        PauseEvery = 0,
        LosesDisk = false,
        Timing = plan.Timing with { CatchUp = 30, Grace = 500 },
    };
}

/// <summary>Runs each seed twice.</summary>
internal static class RepeatedWatchRun
{
    /// <returns>Null when the same happened bit for bit.</returns>
    public static string? Check(int seed) => Run(seed) == Run(seed) ? null : $"seed {seed} does not repeat";

    private static string Run(int seed)
    {
        var trace = new Trace();
        new ShellRun(WatchRun.PlanOf(seed, WatchRun.ThemeOf(seed)), trace).Run();
        return trace.All();
    }
}
