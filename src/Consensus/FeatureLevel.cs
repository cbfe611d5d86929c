namespace OrleansKv.Consensus;

/// <summary>
/// What the nodes of a cluster may send and store. A program reads every level that it knows, and writes nothing above
/// the level of its cluster, so nodes of neighboring versions work together (rule R59).
/// </summary>
public static class FeatureLevel
{
    /// <summary>The level of a program that announces none.</summary>
    public const int First = 1;

    /// <summary>
    /// Entries keep the times of their last changes, and a retry says when it was first sent (rule R60).
    /// </summary>
    public const int Times = 2;

    /// <summary>Applications have keys of their own (rule R61).</summary>
    public const int Applications = 2;

    /// <summary>Listings ask for ranges (rule R63). They store nothing, so any peer that knows it is asked.</summary>
    public const int Ranges = 2;

    /// <summary>
    /// Only the ranges that the store uses are system keys (rule R50). Older programs take every key that begins with
    /// "_/" for one, and would judge it in another clear epoch.
    /// </summary>
    public const int LegacyKeys = 2;

    /// <summary>Dispatches carry fences, and replicas are asked for dropped ids (rules R68 to R70).</summary>
    public const int Fences = 3;

    /// <summary>A store can be loaded from a backup before its cluster is formed (rule R86).</summary>
    public const int LoadedStores = 3;

    /// <summary>Entries may be locked, and nodes forward the steps of transactions (rules R89 to R102).</summary>
    public const int Transactions = 3;

    /// <summary>Listings ask for pages with ballots (rule R88). Like ranges, any peer that knows it is asked.</summary>
    public const int Pages = 3;

    /// <summary>Backups are of one instant (rules R79 to R85), and their files say so.</summary>
    public const int Snapshots = 3;

    /// <summary>Messages between the Redis ports. They store nothing, so any peer that knows it gets them.</summary>
    public const int Messages = 3;

    /// <summary>Joint configurations, seals and handovers (rules R71 to R78); catch-up fetches many entries.</summary>
    public const int Handovers = 3;

    /// <summary>The retry log, and its revisions in entries (rules R104 to R107).</summary>
    public const int RetryLog = 4;

    /// <summary>The retry log consists of a head and segments (rule R124).</summary>
    public const int RetrySegments = 5;

    /// <summary>The time of the last backup is a system key.</summary>
    public const int BackupTimes = 4;

    /// <summary>A value that a transaction returns is kept by its own key alone (rule R102).</summary>
    public const int SplitReceipts = 4;

    /// <summary>One lock may stand for the changes of several transactions (rules R112 to R114).</summary>
    public const int Groups = 4;

    /// <summary>Share terms cover the keys of applications (rule R56).</summary>
    public const int ApplicationShares = 4;

    /// <summary>A transaction may have more than 128 keys, and a record that is longer than a value.</summary>
    public const int LargeTransactions = 4;

    /// <summary>Every commit stores the number of keys, so that a start after a crash need not count them.</summary>
    public const int StoredTotals = 4;

    /// <summary>Copies and digests in key order (rules R75, R117). Any peer that knows it is asked.</summary>
    public const int SortedCopies = 4;

    /// <summary>Orleans' membership names the owners, and pongs carry it to nodes without a silo (rule R110).</summary>
    public const int SiloOwners = 5;

    /// <summary>A get asks the key's grain, and answers carry promises (rule R123).</summary>
    public const int GrainReads = 5;

    /// <summary>A forgotten outcome has a number of its own between peers.</summary>
    public const int ForgottenOutcomes = 5;

    /// <summary>Entries keep histories, and pongs name the version of their policies (rules R130 to R138).</summary>
    public const int Histories = 5;

    /// <summary>Share terms cover keys that have a value (rules R56 and R127).</summary>
    public const int WholeShares = 5;

    /// <summary>An accept may name the ballot that it replaces (rule R67), or wait for a commit (rule R128).</summary>
    public const int AcceptHints = 5;

    /// <summary>Every commit stores a census of the keys, by which replicas are compared (rule R129).</summary>
    public const int Censuses = 5;

    /// <summary>The snapshots of a backup are compared by digests (rule R140).</summary>
    public const int BackupBlocks = 5;

    /// <summary>The highest level that this program knows.</summary>
    public const int Latest = 5;

    /// <summary>Whether the key is out of reach at this level, although it is no system key.</summary>
    public static bool Hides(int level, Key key) => level < LegacyKeys && key.IsLegacy;

    /// <returns>Null if nodes at this level carry the change out.</returns>
    public static WriteResult.NotApplied? Refusal(int level, Change change) => level >= Latest || level >= change.Level
        ? null
        : new($"This {(level < change.Operation.Level ? "operation" : "condition")} needs feature level "
            + $"{change.Level}, which begins once all nodes are up and run a program that knows it.");
}
