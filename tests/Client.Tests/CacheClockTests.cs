using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Caching;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/integrations.md, Cache.</remarks>
public sealed class CacheClockTests
{
    [Theory]
    [InlineData(-1, -1), InlineData(-1, 0), InlineData(1, 0), InlineData(0, 1)]
    public async Task Entries_keep_their_lifetimes_although_a_web_server_has_a_wrong_clock(
        int writerHours, int readerHours)
    {
        var time = new FakeTimeProvider();
        await using var cluster = await KvCluster.StartAsync(clock: time);
        var writer = CacheAhead(writerHours);
        var reader = CacheAhead(readerHours);
        var window = TimeSpan.FromSeconds(60);
        var end = TimeSpan.FromSeconds(100);
        await writer.SetAsync("sliding", [1], new() { SlidingExpiration = window });
        await writer.SetAsync("absolute", [1], new() { AbsoluteExpirationRelativeToNow = end });
        await writer.SetAsync("both", [1], new() { SlidingExpiration = window, AbsoluteExpirationRelativeToNow = end });

        foreach (var isBeforeEnd in new[] { true, true, false })
        {
            time.Advance(TimeSpan.FromSeconds(40));
            Assert.NotNull(await reader.GetAsync("sliding"));
            Assert.Equal(isBeforeEnd, await reader.GetAsync("absolute") is not null);
            Assert.Equal(isBeforeEnd, await reader.GetAsync("both") is not null);
        }

        OrleansKvCache CacheAhead(int hours) => new(
            cluster.Client(), Options.Create(new OrleansKvCacheOptions { Deadline = TimeSpan.FromMinutes(1) }),
            new WrongClock(time, hours));
    }

    private sealed class WrongClock(TimeProvider right, int hours) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => right.GetUtcNow().AddHours(hours);
    }
}
