using OrleansKv.Faults.Together;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("OrleansKv.Faults.LongestFirst", "OrleansKv.Faults.Tests")]

namespace OrleansKv.Faults;

/// <summary>Starts the longest classes of tests first. If they began last, nothing would run beside them.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly Type[] Longest =
    [
        typeof(EverythingTests), typeof(BusyCounterTests), typeof(FaultTests), typeof(FullStoreTests),
        typeof(SlowNodeTests), typeof(Year.YearTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(collection =>
            Longest.TakeWhile(type => !collection.DisplayName.EndsWith($" {type}", StringComparison.Ordinal)).Count());
}
