using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Simulation.Shells;

/// <summary>What one seed makes of cluster, network and clients. Times are milliseconds.</summary>
internal sealed record ShellPlan(int Seed)
{
    /// <summary>
    /// The only seed of most themes in the first tier: three voters, crashes, pauses, partitions and times to live.
    /// </summary>
    public const int FirstUsualSeed = 16;

    public int Voters { get; init; } = 3;
    public int Keys { get; init; } = 1;

    /// <summary>There is one more key, which belongs to the store: no clear touches it and no client sees it.</summary>
    public bool HasSystemKey { get; init; }
    public int Clients { get; init; } = 3;
    /// <summary>Clients that use transactions. With any, the history is judged on all keys together.</summary>
    public int TransactionClients { get; init; }

    public int OperationsPerClient { get; init; } = 12;
    public long ThinkTime { get; init; } = 40;

    /// <summary>How long a client waits; less than an operation's time, and it leaves first.</summary>
    public long Patience { get; init; } = 900;
    public ReplicationTiming Timing { get; init; } = new();

    /// <summary>
    /// For an upgrade: the feature level of an empty disk, which its node raises before it votes.
    /// </summary>
    public int FromLevel { get; init; } = FeatureLevel.Latest;

    /// <summary>Every retry says how old it is, so none is applied twice.</summary>
    public bool RetriesHaveAges { get; init; }

    /// <summary>
    /// The few keys are treated as many: listings have pages in both directions, and skip even one deleted key, and
    /// every clear sweeps.
    /// </summary>
    public bool ActsLarge { get; init; }

    public long SyncTime { get; init; } = 4;
    public double SlowSync { get; init; }
    public long SlowSyncTime { get; init; } = 400;
    public double SyncFails { get; init; }

    /// <summary>The share of requests whose rows must be fetched first, which reorders them among the keys.</summary>
    public double ColdRows { get; init; }

    public long Delay { get; init; } = 4;
    public double Late { get; init; }
    public long LateBy { get; init; } = 300;

    /// <summary>The share of writes to a stream at which it breaks.</summary>
    public double Loss { get; init; }

    /// <summary>Mean time between troubles of one kind; 0 never.</summary>
    public long CrashEvery { get; init; }
    public long RestartAfter { get; init; } = 200;
    public long PauseEvery { get; init; }
    public long PauseFor { get; init; } = 300;
    public long PartitionEvery { get; init; }

    /// <summary>Longest error of a clock that is right: it is set now and then.</summary>
    public const long ClockSkew = 20;

    /// <summary>Longest error of the wrong clocks, which are fewer than half; they jump now and then.</summary>
    public long ClockError { get; init; }

    /// <summary>Every clock jumps by itself.</summary>
    public bool AllClocksAreWrong { get; init; }

    /// <summary>About how often a majority of the clocks, or all, are set to one new time; 0: never.</summary>
    public long StepEvery { get; init; }

    /// <summary>Whether a value with a time to live may expire at any time.</summary>
    public bool MostClocksAreWrong => StepEvery > 0 || AllClocksAreWrong;

    /// <summary>
    /// Milliseconds within which a ping is answered or its stream is given up; null if nothing bounds that.
    /// </summary>
    public long? LongestPing { get; init; }

    /// <summary>Whether the last node is down until the cluster heals.</summary>
    public bool HasDeadNode { get; init; }

    /// <summary>Whether the loops that read the disk, as for expiries, wait until the cluster heals.</summary>
    public bool StallsBackground { get; init; }

    /// <summary>How often a node goes away with writes that only it has stored.</summary>
    public int Strandings { get; init; }

    /// <summary>
    /// The share of stranded writes that name a revision. Without one, clients cannot tell the loss of a later value
    /// from a stranded write that arrived late and then expired.
    /// </summary>
    public double StrandedConditional { get; init; }

    /// <summary>Whether the stranded writes are clears. The other nodes must then be free of faults.</summary>
    public bool StrandsClears { get; init; }

    /// <summary>Is added to every clock. Other runs begin in 1970, from where no clock can step far back.</summary>
    public long Era => MostClocksAreWrong ? 1_800_000_000_000 : 0;

    /// <summary>Trouble does not wait until the cluster has formed.</summary>
    public bool TroubleAtOnce { get; init; }

    /// <summary>One node comes back with an empty disk, once.</summary>
    public bool LosesDisk { get; init; }

    /// <summary>How many disks are lost, one after the other, and replaced by the operator.</summary>
    public int Replacements { get; init; }

    /// <summary>
    /// How often the operator asks for other voters, among these and <see cref="Spares"/> more nodes.
    /// </summary>
    public int Changes { get; init; }
    public int Spares { get; init; }

    /// <summary>Whether a <see cref="ShrinkingOperator"/> changes the voters, instead of the careless one.</summary>
    public bool Shrinks { get; init; }

    /// <summary>Whether a <see cref="MistakenOperator"/> takes over from the shrinking one.</summary>
    public bool MixesUpFolders { get; init; }

    /// <summary>Whether folders are copied for a test cluster, and later rejoin this one.</summary>
    public bool CopiesFolders { get; init; }

    /// <summary>Whether clients also use the old disks that come back, and these have clears of their own.</summary>
    public bool UsesOldDisks { get; init; }

    /// <summary>Replicas are compared all the time, and once an entry is altered on one disk.</summary>
    public bool Verifies { get; init; }

    /// <summary>Once, a disk is replaced by an older version of itself, or a copy of it is started as well.</summary>
    public bool GoesBackward { get; init; }

    /// <summary>False: the nodes are embedded ones, which have no grains.</summary>
    public bool HasGrains { get; init; } = true;

    /// <summary>The share of changes that go to the key's activation; of those, to a second one.</summary>
    public double Routed { get; init; } = 0.4;
    public double Duplicate { get; init; } = 0.2;

    /// <summary>The share of calls a while after which the activation is given up.</summary>
    public double GiveUp { get; init; }

    /// <summary>
    /// The share of calls of a grain that are late or lost; and of forwarded changes that get no answer, while they are
    /// carried out earlier or later.
    /// </summary>
    public double GrainFails { get; init; }

    /// <summary>Mean time between two changes of a silo's view, in which it may also fail; 0: all see all.</summary>
    public long ViewEvery { get; init; }

    /// <summary>The share of writes that change several keys in one bulk call (rule R210).</summary>
    public double Bulk { get; init; }
    public double Retry { get; init; }
    public double Hedge { get; init; }
    public double Impostor { get; init; }
    public double Clear { get; init; }

    /// <summary>Clears raise the revision floor.</summary>
    public bool Floors { get; init; }
    public double List { get; init; }

    /// <summary>Mean time between two backups; 0 never.</summary>
    public long BackupEvery { get; init; }

    /// <summary>Mean time between two snapshot listings, in a run with transactions; 0 never.</summary>
    public long SnapshotEvery { get; init; }
    public double Delete { get; init; } = 0.2;
    public double Conditional { get; init; } = 0.3;
    public double Read { get; init; } = 0.3;
    public double Expiring { get; init; }

    /// <summary>The share of times to live that outlast the run, unless a later change shortens them.</summary>
    public double LongLived { get; init; }

    /// <summary>The share of expiring changes that name a time instead of a duration.</summary>
    public double AbsoluteExpiry { get; init; }

    /// <summary>How often the disk of the last node becomes full, or gets room again; 0: never.</summary>
    public long FullEvery { get; init; }

    /// <summary>Clients that watch all keys.</summary>
    public int Watchers { get; init; }

    /// <summary>The share of times at which such a client begins again instead of resuming.</summary>
    public double NewWatch { get; init; } = 0.2;

    /// <summary>The chance that such a client leaves its node, ten times a second.</summary>
    public double WatchEnds { get; init; } = 0.2;

    /// <summary>The share of a node's reads of its changes during which its other threads continue.</summary>
    public double SlowRead { get; init; }

    /// <summary>The share of changes that build on the value they find: increments, and some touches.</summary>
    public double Building { get; init; }

    /// <summary>The share of touches among those changes.</summary>
    public double Touching { get; init; } = 0.2;

    /// <summary>The changes are <see cref="ValueChanges"/>.</summary>
    public bool IsOnValues { get; init; }

    /// <summary>Whether latencies, backlogs and prepares are judged while a fault lasts.</summary>
    public bool DemandsProgress { get; init; }

    /// <summary>Whether nearly all new keys must be written without a prepare.</summary>
    public bool KeepsShareTerms { get; init; }

    /// <summary>The precision of expiries that the manual promises under this plan.</summary>
    public ClockBounds Precision
    {
        get
        {
            if (MostClocksAreWrong) return ClockBounds.None;

            // One more millisecond, because the history has finer times than the clocks.
            const long Early = (ClockSkew + 1) * ClockBounds.Millisecond;
            var late = ClockError == 0 ? Early + (LongestPing * ClockBounds.Millisecond) : null;
            return new(Early, late ?? ClockBounds.Unbounded);
        }
    }

    /// <summary>A time to live as the model takes it; null for 0.</summary>
    public TimeToLive? TimeToLiveOf(long milliseconds) =>
        milliseconds == 0 ? null : new(MostClocksAreWrong ? 0 : milliseconds * ClockBounds.Millisecond, Precision);

    public static ShellPlan FromSeed(int seed)
    {
        var dice = new Dice(seed * 37 + 11);
        var theme = dice.Pick<Func<ShellPlan, ShellPlan>>(
            p => p, p => p, p => p, ShellThemes.Restarts, ShellThemes.Fresh, ShellThemes.Sleepy, ShellThemes.Founding,
            ShellThemes.Clears);
        return theme(Swarm(seed, dice)).WithLongestPing();
    }

    /// <param name="theme">One of <see cref="ShellThemes.All"/>; null: as the seed has it.</param>
    public static ShellPlan FromSeed(int seed, string? theme) => theme is null
        ? FromSeed(seed)
        : ShellThemes.All[theme](Swarm(seed, new Dice(seed * 37 + 11))).WithLongestPing();

    private ShellPlan WithLongestPing()
    {
        if (PauseEvery > 0) return this;
        var roundTrip = 2 * (Delay + (Late > 0 ? LateBy : 0));

        // A partition holds a ping until its node notices the silence, which it checks only when the next ping is due.
        var held = PartitionEvery > 0 ? Timing.Suspicion + Timing.IdlePing : 0;
        return this with { LongestPing = Timing.Suspicion + roundTrip + held };
    }

    private static ShellPlan Swarm(int seed, Dice dice) => new(seed)
    {
        Voters = dice.Pick(3, 3, 3, 5),
        Keys = dice.Pick(1, 1, 2, 4),
        Clients = dice.Pick(2, 3, 5),
        OperationsPerClient = dice.Pick(8, 12, 16),
        ThinkTime = dice.Pick(5, 40, 150),
        Patience = dice.Pick(200, 900, 2000),
        Timing = new(
            Operation: dice.Pick(300, 800, 1500), Round: dice.Pick(40, 120, 300), Ping: 50,
            Suspicion: dice.Pick(150, 400), Hedge: dice.Pick(2, 10, 30), CatchUp: dice.Pick(30, 100, 400),
            Grace: dice.Pick(50, 200, 1000)),
        SyncTime = dice.Pick(1, 4, 20),
        SlowSync = dice.Pick(0, 0, 0.05),
        SyncFails = dice.Pick(0, 0, 0, 0.01),
        Delay = dice.Pick(2, 8, 25),
        Late = dice.Pick(0, 0.05, 0.2),
        LateBy = dice.Pick(100, 300, 1000),
        Loss = dice.Pick(0, 0, 0.005, 0.03),
        CrashEvery = dice.Pick(0, 300, 800, 2000),
        RestartAfter = dice.Pick(50, 200, 800),
        PauseEvery = dice.Pick(0, 0, 400, 1500),
        PauseFor = dice.Pick(100, 400, 1500),
        PartitionEvery = dice.Pick(0, 300, 800, 2000),
        ClockError = dice.Pick(0, 500, 7_200_000),
        LosesDisk = dice.Chance(0.2),
        Routed = dice.Pick(0, 0.3, 0.7),
        Duplicate = dice.Pick(0, 0.3),
        Retry = dice.Pick(0, 0.5, 0.9),
        Hedge = dice.Pick(0, 0, 0.2),
        Impostor = dice.Pick(0, 0, 0.1),
        Clear = dice.Pick(0, 0, 0.05, 0.15),
        List = dice.Pick(0, 0.05, 0.15),
        Delete = dice.Pick(0.05, 0.2, 0.4),
        Conditional = dice.Pick(0, 0.2, 0.5),
        Read = dice.Pick(0.1, 0.3, 0.5),
        Expiring = Math.Max(dice.Pick(0, 0, 0.3), seed == FirstUsualSeed ? 0.3 : 0),
        GiveUp = dice.Pick(0, 0, 0.2, 0.5),
        GoesBackward = dice.Chance(0.3),
        HasSystemKey = seed % 7 == 6,
        Strandings = seed % 11 is 6 or 9 ? 1 : 0,
        ColdRows = seed % 4 == 3 ? 0.2 : 0,
    };
}
