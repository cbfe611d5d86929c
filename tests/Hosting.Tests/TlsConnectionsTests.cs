using OrleansKv.Engine;
using OrleansKv.Hosting.Network;

namespace OrleansKv.Hosting.Tests;

/// <remarks>docs/sizing.md, Memory budgets.</remarks>
public sealed class TlsConnectionsTests
{
    private const long SmallHeap = MemoryLimit.NeededHeapBytes;

    [Theory]
    [InlineData(256, 1536)]
    [InlineData(512, 1536)]
    [InlineData(768, 5632)]
    [InlineData(2048, null)]
    public void The_default_limit_depends_on_the_container(long mebibytes, int? limit) =>
        Assert.Equal(limit, TlsConnections.Limit(new(), (mebibytes << 20) * 3 / 4));

    [Fact]
    public void A_limit_that_the_operator_has_chosen_stands()
    {
        Assert.Null(TlsConnections.Limit(new() { MaxConnections = 5000 }, SmallHeap));
        Assert.Null(TlsConnections.Limit(new() { MaxWatchers = 20_000 }, SmallHeap));
        Assert.NotNull(TlsConnections.Limit(new() { MaxWatchers = 10 }, SmallHeap));
    }
}
