using System.Collections.Frozen;
using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shells;

/// <summary>Plans with one kind of trouble and much of it.</summary>
internal static class ShellThemes
{
    /// <summary>For controls that are too rare elsewhere.</summary>
    public static readonly FrozenDictionary<string, Func<ShellPlan, ShellPlan>> All =
        new Dictionary<string, Func<ShellPlan, ShellPlan>>
        {
            ["lossy"] = Lossy,
            ["impostors"] = Impostors,
            ["deletes"] = Deletes,
            ["lists"] = Lists,
            ["cleared-lists"] = plan => Lists(plan) with { Clear = 0.08, Floors = true },
            ["pages"] = plan => Lists(plan) with { Expiring = 0.2 },
            ["backups"] = Backups,
            ["cleared-backups"] = plan => Backups(plan) with { Clear = 0.03, Floors = true },
            ["transaction-backups"] = plan => Transactions(plan) with { BackupEvery = 100 },
            ["changing-backups"] = plan => Backups(Changes(plan)) with { Keys = 4, ThinkTime = 100 },
            ["replaced-backups"] = plan => Backups(Replaced(plan)) with { Keys = 3, Clients = 3, ThinkTime = 100 },
            ["snapshots"] = Snapshots,
            ["snapshots-with-a-dead-node"] = plan => Snapshots(plan) with
            {
                Voters = 3,
                HasDeadNode = true,
                CrashEvery = 0,
                PartitionEvery = 0,
            },
            ["snapshots-and-clears"] = plan => Snapshots(plan) with { Clear = 0.1, Retry = 0 },
            ["snapshots-and-erasing"] = plan =>
                Snapshots(plan) with { Delete = 0.5, Retry = 0, Timing = Snapshots(plan).Timing with { Grace = 3500 } },
            ["snapshots-and-nodes"] = plan =>
                plan.Seed % 3 == 0 ? Snapshots(Replaced(plan)) : Changing(Snapshots(plan)),
            ["missed"] = Missed,
            ["clears"] = Clears,
            ["floors"] = Floored,
            ["backward"] = Backward,
            ["replaced"] = Replaced,
            ["old-disks"] = OldDisks,
            ["copied-folders"] = plan => OldDisks(plan) with { Replacements = 0, CopiesFolders = true },
            ["shrinking"] = plan => Changes(plan) with { Shrinks = true, Voters = 3 + (plan.Seed % 3), Spares = 1 },
            ["mixed-up-folders"] = plan =>
                Changes(plan) with { Shrinks = true, MixesUpFolders = true, Voters = 2, Spares = 1 },
            ["clocks"] = Clocks,
            ["stranded"] = Stranded,
            ["stranded-clears"] = plan => Stranded(plan) with { StrandsClears = true, Strandings = 1 },
            ["leases"] = Leases,
            ["overdue"] = Overdue,
            ["transaction-leases"] = plan => Transactions(Leases(plan)) with { BackupEvery = 200 },
            ["watched-leases"] = plan => Leases(plan) with { Watchers = 2, Keys = 12, Building = 0, Delete = 0.2 },
            ["repeats"] = Repeats,
            ["repeats-and-erasing"] = RepeatsAndErasing,
            ["repeats-and-steps"] = RepeatsAndSteps,
            ["owners"] = Owners,
            ["owners-and-clocks"] = plan => Owners(plan) with { AllClocksAreWrong = true, ClockError = 7_200_000 },
            ["owners-and-clears"] = plan => Owners(plan) with { Clear = 0.04, Clients = 4 },
            ["owners-and-erasing"] = OwnersAndErasing,
            ["grains"] = Grains,
            ["grains-and-clears"] = plan => Grains(plan) with { Clear = 0.03 },
            ["grains-and-changes"] = plan => Changing(Grains(plan)),
            [ValueChanges.Theme] = plan => plan with { IsOnValues = true, RetriesHaveAges = true, Impostor = 0 },
            ["system-keys"] = SystemKeys,
            ["transactions"] = Transactions,
            ["transactions-and-clears"] = plan => Transactions(plan) with { Clear = 0.1, Retry = 0 },
            ["transactions-and-nodes"] = plan =>
                plan.Seed % 3 == 0 ? Transactions(Replaced(plan)) : Changing(Transactions(plan)),
            ["damaged"] = Damaged,
            ["new-keys"] = NewKeys,
            ["new-keys-replaced"] = plan => NewKeys(plan) with { Replacements = 3, GoesBackward = false },
            ["bulk"] = plan => NewKeys(plan) with { Bulk = 0.5, Keys = 12, ThinkTime = 100, GrainFails = 0.1 },
            ["bulk-changes"] = plan => Changing(NewKeys(plan)) with { Bulk = 0.5, Keys = 12, OperationsPerClient = 20 },
            ["changes"] = Changes,
            ["new-keys-changes"] = plan => Changing(NewKeys(plan)),
            ["slow-feed"] = WatchThemes.SlowFeed,
            ["new-watches"] = WatchThemes.NewWatches,
            ["erased"] = WatchThemes.Erased,
            ["watches"] = WatchThemes.Any,
            ["full-watches"] = plan => WatchThemes.Any(plan) with { FullEvery = 200, LosesDisk = false },
            ["upgrade"] = plan => Upgrade(plan) with { TroubleAtOnce = true },
            ["upgrade-and-nodes"] = plan => Upgrade(plan.Seed % 3 == 0 ? Replaced(plan) : Changes(plan)),
        }.ToFrozenDictionary();

    /// <summary>Nodes go away with stranded writes, and nothing else goes wrong.</summary>
    private static ShellPlan Stranded(ShellPlan plan) =>
        Healthy(plan) with { Strandings = 2, StrandedConditional = 0.8, Clients = 0, Routed = 0 };

    /// <summary>All kinds of change with times to live, and pauses in which these end.</summary>
    private static ShellPlan Leases(ShellPlan plan) => Healthy(plan) with
    {
        Keys = 4,
        Clients = 5,
        OperationsPerClient = 24,
        ThinkTime = 150,
        Read = 0.5,
        Delete = 0.05,
        Expiring = 0.6,
        LongLived = 0.25,
        AbsoluteExpiry = 0.3,
        Building = 0.5,
        Touching = 0.5,
        Conditional = 0.3,
        Impostor = 0,
    };

    /// <summary>
    /// Changes meet values that are long overdue, because nothing deletes them in the background. One node is down, so
    /// what clients send to it takes effect as a retry. Half of the seeds have the operations on text, such as appends.
    /// </summary>
    private static ShellPlan Overdue(ShellPlan plan) => Leases(plan) with
    {
        StallsBackground = true,
        HasDeadNode = true,
        IsOnValues = plan.Seed % 2 == 1,
        Voters = 3,
        Keys = 12,
        Clients = 8,
        Read = 0.3,
        List = 0,
        Conditional = 0.5,
        Retry = 1,
        RetriesHaveAges = true,
        Hedge = 0,
        Strandings = 0,
        LosesDisk = false,
        GoesBackward = false,
        Timing = Healthy(plan).Timing with { Operation = 300 },
    };

    /// <summary>Right clocks and no faults, so that the bounds on times to live are tight.</summary>
    private static ShellPlan Healthy(ShellPlan plan) => plan with
    {
        CrashEvery = 0,
        PauseEvery = 0,
        PartitionEvery = 0,
        ClockError = 0,
        Late = 0,
        Loss = 0,
        SlowSync = 0,
        SyncFails = 0,
        Clear = 0,
        Timing = plan.Timing with { Round = 120, Suspicion = 150 },
    };

    /// <summary>Disks of each older level, which is raised under load and in trouble.</summary>
    private static ShellPlan Upgrade(ShellPlan plan) =>
        plan with { FromLevel = FeatureLevel.First + (plan.Seed % (FeatureLevel.Latest - FeatureLevel.First)) };

    /// <summary>
    /// Few keys, so that transactions meet. A client repeats only where no node is paused (rule R60).
    /// </summary>
    private static ShellPlan Transactions(ShellPlan plan) => plan with
    {
        TransactionClients = plan.Clients + 1,
        Clients = 0,
        Keys = 2 + (plan.Keys % 3),
        HasSystemKey = false,
        RetriesHaveAges = true,
        ActsLarge = true,
        Clear = 0,
        GrainFails = plan.Duplicate / 5,
        Retry = plan.PauseEvery == 0 ? 0.9 : 0,
        ThinkTime = Math.Min(plan.ThinkTime, 40),
        Patience = 2000,
        Read = 0.2,
        List = 0.06,
        Conditional = 0.15,
        Late = plan.Late / 4,
        Loss = plan.Loss / 5,
        Delay = Math.Min(plan.Delay, 8),
        CrashEvery = 2 * plan.CrashEvery,
        RestartAfter = Math.Min(plan.RestartAfter, 200),
        PauseEvery = 2 * plan.PauseEvery,
        PartitionEvery = 2 * plan.PartitionEvery,
        Timing = plan.Timing with { Operation = 1500, Round = Math.Max(plan.Timing.Round, 120) },
        LosesDisk = false,
        GoesBackward = false,
    };

    /// <summary>Nothing expires, because a snapshot may show a value that has just become overdue.</summary>
    private static ShellPlan Snapshots(ShellPlan plan) =>
        Transactions(plan) with { SnapshotEvery = 150, Expiring = 0, ThinkTime = 150 };

    /// <summary>Lives so short that a commit is often cut off.</summary>
    internal static ShellPlan Restarts(ShellPlan plan) => plan with
    {
        CrashEvery = 120,
        RestartAfter = 30,
        SyncTime = 20,
        ThinkTime = 5,
    };

    /// <summary>Many keys that live shortly and are cleared.</summary>
    internal static ShellPlan Fresh(ShellPlan plan) => plan with
    {
        Keys = 6,
        Clients = 5,
        Clear = 0.08,
        Delete = 0.4,
        PartitionEvery = 300,
    };

    /// <summary>Clears that take several attempts, and much to do meanwhile.</summary>
    internal static ShellPlan Clears(ShellPlan plan) => plan with
    {
        Clients = 5,
        OperationsPerClient = 16,
        ThinkTime = 5,
        Timing = plan.Timing with { Operation = 1500, Round = 120 },
        Clear = 0.1,
        Delete = 0.1,
        Conditional = 0,
        SlowSync = 0.1,
        SlowSyncTime = 300,
        Late = 0.1,
        LateBy = 300,
    };

    /// <summary>Clears that raise the revision floor, several of them concurrently with writes of few keys.</summary>
    internal static ShellPlan Floored(ShellPlan plan) => Clears(plan) with
    {
        Floors = true,
        Clear = 0.25,
        Keys = 2,
        PartitionEvery = 300,
        CrashEvery = 800,
    };

    /// <summary>Trouble while the cluster is formed, a lost disk among it.</summary>
    internal static ShellPlan Founding(ShellPlan plan) => plan with
    {
        TroubleAtOnce = true,
        LosesDisk = true,
        CrashEvery = 200,
        RestartAfter = 100,
        PartitionEvery = 300,
    };

    /// <summary>Nodes that stand still for longer than an operation lives.</summary>
    internal static ShellPlan Sleepy(ShellPlan plan) => plan with
    {
        PauseEvery = 400,
        PauseFor = 1500,
        Routed = 0.7,
        Late = 0.2,
        LateBy = 1000,
    };

    /// <summary>Streams break while a node that was away catches up, and there are no further writes.</summary>
    internal static ShellPlan Lossy(ShellPlan plan) => plan with
    {
        Keys = 6,
        Clients = 5,
        GiveUp = 0,
        Loss = 0.1,
        CrashEvery = 300,
        RestartAfter = 200,
        PartitionEvery = 300,
    };

    /// <summary>Keys that are cleared while nodes are away, and not written again.</summary>
    internal static ShellPlan Missed(ShellPlan plan) => plan with
    {
        Voters = 5,
        Keys = 1,
        Clients = 1,
        OperationsPerClient = 8,
        ThinkTime = 150,
        CrashEvery = 300,
        RestartAfter = 800,
        Clear = 0.3,
        Delete = 0,
        Read = 0.1,
        TroubleAtOnce = false,
    };

    /// <summary>Ids used again for other requests, and answers that do not come.</summary>
    internal static ShellPlan Impostors(ShellPlan plan) => plan with
    {
        Impostor = 0.4,
        Retry = 0.9,
        Late = 0.2,
        Routed = 0.7,
        CrashEvery = 300,
        PartitionEvery = 300,
    };

    /// <summary>Restarts, and one of them on a disk that is older than it was.</summary>
    internal static ShellPlan Backward(ShellPlan plan) => plan with
    {
        GoesBackward = true,
        LosesDisk = false,
        CrashEvery = 300,
        RestartAfter = 50,
        PartitionEvery = 300,
        Clients = 5,
        OperationsPerClient = 16,
    };

    /// <summary>Disks that are lost and replaced while there is trouble.</summary>
    internal static ShellPlan Replaced(ShellPlan plan) => plan with
    {
        Replacements = 3,
        LosesDisk = false,
        GoesBackward = false,
        CrashEvery = 300,
        RestartAfter = 50,
        PartitionEvery = 800,
        Clients = 5,
        OperationsPerClient = 30,
        Timing = plan.Timing with { CatchUp = 30 },
    };

    /// <summary>Replaced disks come back with a stranded clear, and clients use them. No client clears.</summary>
    private static ShellPlan OldDisks(ShellPlan plan) =>
        Replaced(plan) with { UsesOldDisks = true, Clear = 0, ThinkTime = 150, Late = plan.Late / 4, Loss = 0 };

    /// <summary>Voters that are added, removed and exchanged while there is trouble.</summary>
    internal static ShellPlan Changes(ShellPlan plan) => Changing(plan) with
    {
        Voters = 1 + (plan.Seed % 5),
        Keys = 4,
        HasSystemKey = plan.Seed % 2 == 0,
        ActsLarge = plan.Seed % 3 == 0,
        Floors = true,
        Clients = 5,
        OperationsPerClient = 30,
        ThinkTime = 150,
        Delete = 0.3,
        Clear = plan.Clear / 4,
        Timing = plan.Timing with { CatchUp = Math.Min(100, plan.Timing.CatchUp) },
    };

    /// <summary>Any set may become the voters, so no clock is wrong and no disk is lost.</summary>
    internal static ShellPlan Changing(ShellPlan plan) => plan with
    {
        Changes = 4,
        Spares = 3,
        LosesDisk = false,
        GoesBackward = false,
        ClockError = 0,
    };

    /// <summary>Keys with a time to live, and clocks that are hours off.</summary>
    internal static ShellPlan Clocks(ShellPlan plan) => plan with
    {
        Clients = 5,
        OperationsPerClient = 16,
        ThinkTime = 40,
        ClockError = 7_200_000,
        Expiring = 0.7,
        Building = 0.3,
        Conditional = 0.4,
        Delete = 0.05,
        Clear = 0,
        Impostor = 0,
    };

    /// <summary>
    /// One busy key that soon forgets the ids of its changes, repeats that arrive late, and clocks that are hours off.
    /// A clear would end the memory of every key.
    /// </summary>
    internal static ShellPlan Repeats(ShellPlan plan) => plan with
    {
        RetriesHaveAges = true,
        Keys = 1,
        HasSystemKey = false,
        Clients = 5,
        OperationsPerClient = 30,
        ThinkTime = 40,
        Retry = 0.95,
        Hedge = 0,
        Impostor = 0,
        Clear = 0,
        Conditional = 0,
        Read = 0.1,
        Building = 0.6,
        Delete = 0.05,
        Late = 0.05,
        LateBy = 1000,
        CrashEvery = 1500,
        PartitionEvery = 1500,
        LosesDisk = false,
        GoesBackward = false,
        Timing = plan.Timing with { Grace = 60_000 },
    };

    /// <summary>Retries while most clocks are set together, or while each one jumps by itself.</summary>
    private static ShellPlan RepeatsAndSteps(ShellPlan plan) => plan.Seed % 2 == 1
        ? Repeats(plan) with { StepEvery = 2000, ClockError = 0 }
        : Repeats(plan) with { AllClocksAreWrong = true, ClockError = 7_200_000 };

    /// <summary>
    /// Retries on both sides of the grace period, of keys that rest long enough to be erased. Only with a tiny
    /// <c>AgeSlack</c> does a node rely on the grace for them.
    /// </summary>
    private static ShellPlan RepeatsAndErasing(ShellPlan plan) => Repeats(plan) with
    {
        Keys = 24,
        OperationsPerClient = 20,
        ThinkTime = 300,
        Patience = 10 + (4 * plan.Delay),
        Delete = 0.5,
        Building = 0,
        Late = 0,
        PauseEvery = 0,
        CrashEvery = 0,
        PartitionEvery = 4000,
        Timing = plan.Timing with { Operation = 300, Round = 120, Grace = 1800 },
    };

    /// <summary>
    /// One busy key whose owner is killed, paused and cut off, and whose grain fails. No client repeats anything, so
    /// nothing may be applied twice.
    /// </summary>
    internal static ShellPlan Owners(ShellPlan plan) => plan.Seed % 2 == 1 ? FailingOwners(plan) : FastOwners(plan);

    /// <summary>
    /// Owners fail, and so little else goes wrong that the key drops the id of a change while its sender waits.
    /// </summary>
    private static ShellPlan FastOwners(ShellPlan plan) => FailingOwners(plan) with
    {
        SyncTime = 1,
        SlowSync = 0,
        SyncFails = 0,
        Delay = 2,
        Late = 0,
        Loss = 0,
        Duplicate = 0,
        GrainFails = 0.06,
    };

    private static ShellPlan FailingOwners(ShellPlan plan) => Repeats(plan) with
    {
        Clients = 8,
        OperationsPerClient = 20,
        ThinkTime = 5,
        Patience = 4000,
        Routed = 1,
        GrainFails = 0.03,
        Retry = 0,
        Conditional = 0.1,
        List = 0,
        CrashEvery = plan.Seed % 3 == 0 ? 300 : 0,
        PauseEvery = plan.Seed % 3 == 1 ? 300 : 0,
        PauseFor = 500,
        PartitionEvery = plan.Seed % 3 == 2 ? 300 : 0,
        Timing = plan.Timing with { Operation = 1500, Suspicion = 150, Grace = 60_000 },
    };

    /// <summary>Many gets of few keys that are being written, while the silos disagree about their owners.</summary>
    private static ShellPlan Grains(ShellPlan plan) => plan with
    {
        RetriesHaveAges = true,
        HasSystemKey = false,
        Keys = Math.Min(plan.Keys, 2),
        Clients = 6,
        OperationsPerClient = 30,
        ThinkTime = 5,
        Read = 0.7,
        Routed = 0.8,
        Retry = 0,
        Hedge = 0,
        Impostor = 0,
        Clear = 0,
        List = 0,
        SlowSync = 0.1,
        SlowSyncTime = 60,
        GiveUp = plan.GiveUp / 10,
        GrainFails = plan.Duplicate / 10,
        ViewEvery = plan.Seed % 2 * 200,
        Timing = plan.Timing with { Hedge = 30 },
    };

    /// <summary>Keys that are deleted, and their tombstones erased, while a node still waits for an answer.</summary>
    internal static ShellPlan OwnersAndErasing(ShellPlan plan) => Owners(plan) with
    {
        Keys = 6,
        Clients = 5,
        ThinkTime = 300,
        Delete = 0.5,
        GrainFails = 0.3,
        LateBy = 2000,
        Timing = plan.Timing with { Operation = 5000, Suspicion = 1500, Grace = 50, CatchUp = 30 },
    };

    /// <summary>Clears all the time, and a key that they must leave alone, also on a new disk.</summary>
    internal static ShellPlan SystemKeys(ShellPlan plan) => Replaced(plan) with
    {
        HasSystemKey = true,
        Clear = 0.15,
        List = 0.15,
        Replacements = plan.Seed % 2,
    };

    /// <summary>
    /// An altered entry is to be found; nothing else happens to disks, and no clear hides it. A listing would read it,
    /// and what a reader has used before the comparison is chosen.
    /// </summary>
    internal static ShellPlan Damaged(ShellPlan plan) => plan with
    {
        List = 0,
        Verifies = true,
        LosesDisk = false,
        GoesBackward = false,
        Clear = 0,
        Clients = 5,
        OperationsPerClient = 30,
    };

    /// <summary>Keys that are created, deleted and erased again and again, most of them under share terms.</summary>
    internal static ShellPlan NewKeys(ShellPlan plan) => plan with
    {
        Keys = 30,
        Clients = 5,
        OperationsPerClient = 40,
        ThinkTime = 300,
        Delete = 0.5,
        Conditional = 0.4,
        Read = 0.1,
        Routed = 0.9,
        Duplicate = 0.3,
        GiveUp = 0.7,
        Timing = plan.Timing with { Grace = 50, CatchUp = 30 },
        CrashEvery = plan.CrashEvery == 0 ? 0 : 4000,
        PartitionEvery = plan.PartitionEvery == 0 ? 0 : 2000,
        PauseEvery = plan.PauseEvery == 0 ? 0 : 2000,
        Clear = plan.Clear == 0 ? 0 : 0.005,
        Floors = true,
        SyncFails = 0,
        LosesDisk = false,
    };

    /// <summary>Listings all the time, of keys that are deleted, expire and are erased, while replicas lag.</summary>
    internal static ShellPlan Lists(ShellPlan plan) => plan with
    {
        ActsLarge = true,
        HasSystemKey = plan.Seed % 2 == 0,
        Keys = 3,
        Clients = 5,
        OperationsPerClient = 30,
        ThinkTime = 40,
        List = 0.4,
        Read = 0.25,
        Delete = 0.5,
        Conditional = 0,
        Clear = 0,
        Hedge = 0,
        Impostor = 0,
        PartitionEvery = 300,
        LosesDisk = false,
        GoesBackward = false,
        Timing = plan.Timing with { CatchUp = 400 },
    };

    /// <summary>Busy writers of many keys, and backups that overlap. Some messages are very late.</summary>
    internal static ShellPlan Backups(ShellPlan plan) => plan with
    {
        RetriesHaveAges = true,
        ActsLarge = true,
        BackupEvery = 150,
        Keys = 6,
        Clients = 5,
        OperationsPerClient = 30,
        ThinkTime = 10,
        Delay = 4,
        SyncTime = 2,
        Late = 0.05,
        LateBy = 150,
        Read = 0.15,
        Conditional = 0,
        Clear = 0,
        Hedge = 0,
        Impostor = 0,
        LosesDisk = false,
        GoesBackward = false,
        Timing = plan.Timing with { Round = 300, Suspicion = 400, CatchUp = 400 },
    };

    /// <summary>Keys with a short time to live, tombstones that are erased immediately.</summary>
    internal static ShellPlan Deletes(ShellPlan plan) => plan with
    {
        Keys = 4,
        GiveUp = 0,
        Delete = 0.5,
        Timing = plan.Timing with { Grace = 50 },
        CrashEvery = 300,
        PartitionEvery = 300,
    };
}
