using System.Text;
using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>The tables of the part "service": for each load, the medians and then the ratios within rounds.</summary>
internal static class ServiceReport
{
    private const string Legend =
        """
        rate: calls per second. p50, p99: ms. cpu = user + kernel: us per call of all servers, including a database.
        allocated: bytes per call of all silos. memory, private: MB of the largest node, without a database.
        Figures are medians of the rounds. Ratios are taken within each round: median (lower to upper quartile).

        """;

    private static readonly string[] Medians =
    [
        Figure.Rate, Figure.P50, Figure.P99, Figure.Cpu, Figure.UserCpu, Figure.KernelCpu, Figure.BusiestCpu,
        Figure.Allocated, Figure.ClientCpu, Figure.ClientBytes, Figure.Memory, Figure.PrivateMemory,
    ];

    private static readonly string[] Ratios =
        [Figure.Rate, Figure.Cpu, Figure.UserCpu, Figure.KernelCpu, Figure.Allocated, Figure.Memory];

    public static string Of(IReadOnlyList<Series> all)
    {
        var text = new StringBuilder();
        foreach (var load in all.GroupBy(series => series.Load))
        {
            text.Append($"\n## {load.Key}\n\n");
            text.Append(Table.Of(["system", .. Medians, Figure.Errors], [.. load.Select(MediansOf)]));
            string[][] ratios = [.. Pairs([.. load]).Select(pair => RatiosOf(pair.One, pair.Other))];
            if (ratios.Length > 0) text.Append('\n').Append(Table.Of(["ratio", .. Ratios], ratios));
        }
        return $"{text}\n{Legend}\n{Promises(all.Select(series => series.Contender.Cluster))}";
    }

    /// <summary>A table of what each system has made durable when it acknowledges a put.</summary>
    public static string Promises(IEnumerable<Cluster> clusters) => Table.Of(
        ["system", "when a put is acknowledged"],
        [.. clusters.DistinctBy(cluster => cluster.Name).Select(cluster => new[] { cluster.Name, cluster.Promise })],
        isText: true);

    /// <summary>
    /// The store is compared with every other system, and each further baseline with the first one. Two versions of
    /// the store are compared only through the same client.
    /// </summary>
    private static IEnumerable<(Series One, Series Other)> Pairs(Series[] load)
    {
        var versions = load.Select(series => series.Contender.Cluster).OfType<StoreCluster>().Distinct().ToList();
        return
            from one in load
            from other in load
            let mine = one.Contender.Cluster
            let theirs = other.Contender.Cluster
            where mine != theirs && mine is StoreCluster
            where mine == versions[0] || theirs == versions[1]
            where theirs is not StoreCluster || one.Contender.Client == other.Contender.Client
            select (one, other);
    }

    private static string[] MediansOf(Series series) =>
    [
        $"{series.Contender}",
        .. Medians.Select(figure => Texts.Number(Quartiles.Of(series.All(figure))?.Median)),
        $"{series.All(Figure.Errors).Sum()}",
    ];

    private static string[] RatiosOf(Series one, Series other) =>
    [
        $"{one.Contender.Cluster.Name} / {other.Contender.Cluster.Name}, {one.Contender.Client}",
        .. Ratios.Select(figure => Quartiles.OfRatios(one.All(figure), other.All(figure)) is { } ratio
            ? $"{ratio.Median:0.00} ({ratio.Lower:0.00} to {ratio.Upper:0.00})"
            : "-"),
    ];
}
