using OrleansKv.Load;

namespace OrleansKv.Runner.Parts;

/// <summary>One kind of call with one number of callers. Every system gets a turn with it in each round.</summary>
/// <param name="Kind">The name that <c>--loads</c> takes.</param>
internal sealed record ServiceLoad(string Kind, int Callers)
{
    public const string Puts = "puts";
    public const string Gets = "gets";
    public const string NewKeys = "new-keys";
    public const string Transactions = "transactions";
    public const string SharedKeyTransactions = "shared-key";

    public static readonly string[] Kinds = [Puts, Gets, NewKeys, Transactions, SharedKeyTransactions];

    /// <summary>More keys than one series can insert.</summary>
    private const long NewKeysPerSeries = 10_000_000;

    /// <summary>Without <c>--clients</c>, every kind has 64 callers, and puts and gets also have 1 and 1,024.</summary>
    public static IReadOnlyList<ServiceLoad> Of(Options options) =>
    [
        .. from callers in options.Clients?.Distinct() ?? [Comparison.Clients, 1, 1024]
           from kind in options.Loads
           where options.Clients is not null || callers == Comparison.Clients || kind is Puts or Gets
           select new ServiceLoad(kind, callers),
    ];

    /// <summary>The number of keys that each system stores first. Transactions choose from all of them.</summary>
    public static long StoredKeys(Options options) => Math.Max(options.Keys, options.ManyKeys / 50);

    /// <param name="series">The number of earlier series on the same cluster. Each inserts its own keys.</param>
    public Workload Workload(Options options, int series) =>
        Calls(options, series) with { ValueBytes = options.ValueBytes, HasRandomValues = true };

    /// <returns>Null if each call concerns a single key.</returns>
    public TransactionKeys? TransactionKeys(Options options) => Kind switch
    {
        Transactions => new(StoredKeys(options)),
        SharedKeyTransactions => new(StoredKeys(options), SharedKey.Written),
        _ => null,
    };

    public override string ToString() => $"{Kind}, {Callers:N0} {(Callers == 1 ? "caller" : "callers")}";

    private Workload Calls(Options options, int series) => Kind switch
    {
        Puts => Load.Workload.Puts(options.Keys),
        Gets => Load.Workload.Gets(options.Keys),
        NewKeys => Load.Workload.NewKeys((series + 1) * NewKeysPerSeries),
        _ => Load.Workload.Puts(StoredKeys(options)),
    };
}
