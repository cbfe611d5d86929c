namespace OrleansKv.Simulation.Shells;

/// <summary>Plans in which clients watch all keys: docs/internals/protocol/watches.md.</summary>
internal static class WatchThemes
{
    public static ShellPlan Any(ShellPlan plan) => (plan.Seed % 3) switch
    {
        0 => SlowFeed(plan),
        1 => NewWatches(plan),
        _ => Erased(plan),
    };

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
    public static ShellPlan SlowFeed(ShellPlan plan) => Watched(plan) with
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
    public static ShellPlan NewWatches(ShellPlan plan) => Watched(plan) with
    {
        NewWatch = 0.7,
        ThinkTime = 20,
        CrashEvery = 200,
        RestartAfter = 50,
        PartitionEvery = 200,
        Timing = plan.Timing with { CatchUp = 1000, Grace = 10_000 },
    };

    /// <summary>Deletions are erased while a client is slow to take the first event.</summary>
    public static ShellPlan Erased(ShellPlan plan) => Watched(plan) with
    {
        Delete = 0.6,
        CrashEvery = 0,
        PartitionEvery = 0,
        PauseEvery = 0,
        LosesDisk = false,
        Timing = plan.Timing with { CatchUp = 30, Grace = 500 },
    };
}
