using System.Net;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>A burst waits in line, and a greedy client shuts out no other.</summary>
public sealed class FairnessTests : IDisposable
{
    private const int MiB = 1024 * 1024;

    private static readonly ClientId Greedy = new(IPAddress.Loopback, "greedy");
    private static readonly ClientId Modest = new(IPAddress.Loopback, "modest");

    private readonly FakeTimeProvider _time = new();
    private readonly LimitOptions _limits = new();
    private readonly Admission _admission;

    public FairnessTests() => _admission = new(_limits, _time);

    public void Dispose() => _admission.Dispose();

    [Fact, Trait("Tier", "2")]
    public async Task Two_thousand_listings_are_served_in_order_and_leave_room_for_gets()
    {
        var burst = ListMany(2000);
        Assert.Equal(EngineLimits.ParallelLists, burst.Count(listing => listing.IsAdmitted.IsCompleted));
        using (var get = _admission.TryEnter(Demand.Read, Greedy)) Assert.NotNull(get);
        foreach (var listing in burst)
            using (listing.Request)
                Assert.True(await listing.IsAdmitted.Soon());
        AssertIsIdle();
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 1000)]
    public async Task A_full_queue_refuses_its_longest_line_and_serves_another_next(bool isSameClient, int keys)
    {
        var burst = ListMany(EngineLimits.ParallelLists + EngineLimits.WaitingLists + 1);
        Assert.False(await burst[^1].IsAdmitted.Soon());
        var other = List(isSameClient ? Greedy : Modest, keys);
        Assert.False(await burst[^2].IsAdmitted.Soon());
        burst[0].Request.Dispose();
        burst[1].Request.Dispose();
        Assert.True(await other.IsAdmitted.Soon());
    }

    [Fact]
    public async Task A_full_queue_neither_delays_nor_refuses_the_listing_of_a_grain_or_an_embedded_client()
    {
        using var engine = TestEngine.Over(new MemoryStore(_time), _time, new());
        var caller = new Caller(Grant.Everything("the application"), FrontEndRules.Default);
        for (var i = 0; i < EngineLimits.ParallelLists + EngineLimits.WaitingLists; i++)
            _ = engine.Admission.Listings.EnterAsync(Flow.OfListing(caller.Client, 1000), default);
        var page = await engine.ListAsync(caller, new("", null, 1000), default).AsTask().Soon();
        Assert.Null(page.OrThrow().Error);
    }

    [Fact]
    public async Task Listings_that_time_out_are_canceled_or_are_abandoned_leave_nothing_behind()
    {
        var all = ListMany(EngineLimits.ParallelLists + 1);
        _time.Advance(EngineLimits.ListWait);
        Assert.False(await all[^1].IsAdmitted.Soon());
        all.Add(List(Greedy, 1000, new(canceled: true)));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => all[^1].IsAdmitted.Soon());
        var abandoned = List(Greedy, 1000);
        abandoned.Request.Dispose();
        foreach (var listing in all) listing.Request.Dispose();
        Assert.False(await abandoned.IsAdmitted.Soon());
        AssertIsIdle();
    }

    [Theory]
    [InlineData(null)]
    [InlineData(1)]
    [InlineData(MiB)]
    public void A_client_that_has_filled_a_budget_leaves_a_bounded_share_to_the_others(int? bytes)
    {
        var taken = Fill(bytes, _ => Greedy);
        Assert.NotNull(_admission.TryEnter(DemandOf(bytes), Modest));
        Assert.Null(_admission.TryEnter(DemandOf(bytes), Greedy));
        Assert.InRange(Fill(bytes, i => Modest with { Holder = $"{i}" }), 1, taken / 2);
    }

    [Fact]
    public void A_change_of_twice_the_lowest_limit_leaves_room_for_a_large_change_of_another_client()
    {
        var limit = new WorkLimit(_time);
        for (var step = 0; step < 10; step++)
        {
            var started = _time.GetTimestamp();
            _time.Advance(4 * WorkLimit.Target);
            limit.Measured(started, MiB);
        }
        Assert.Equal(WorkLimit.MinBytes, limit.Limit);
        Assert.NotNull(limit.TryEnter(MiB, hasArrived: true, Greedy));
        for (var round = 0; round < 3; round++)
        {
            Assert.Null(limit.TryEnter(MiB, hasArrived: true, Greedy));
            using var other = limit.TryEnter(200 * 1024, hasArrived: true, Modest);
            Assert.NotNull(other);
        }
    }

    [Fact]
    public void Large_changes_leave_room_and_memory_for_small_ones_from_the_same_address()
    {
        Fill(MiB, _ => Greedy);
        _admission.Take(_limits.MaxRequestBytes);
        using var small = _admission.TryEnter(Demand.Write(1), Greedy);
        Assert.True(small!.TryTake(1));
        Assert.False(small.TryTake(EngineLimits.SmallValue));
    }

    /// <returns>The number of requests that were admitted before the first refusal.</returns>
    private int Fill(int? bytes, Func<int, ClientId> client) =>
        Enumerable.Range(0, 10_000).TakeWhile(i => _admission.TryEnter(DemandOf(bytes), client(i)) is not null).Count();

    private List<Listing> ListMany(int count) => [.. Enumerable.Range(0, count).Select(_ => List(Greedy, 1000))];

    private Listing List(ClientId client, int keys, CancellationToken cancellation = default)
    {
        var request = _admission.TryEnter(Demand.Read, client)!;
        return new(request, request.TryListAsync(keys, cancellation));
    }

    private void AssertIsIdle() =>
        Assert.Equal((0, 0, 0), (_admission.Requests.Count, _admission.Listings.Running, _admission.Listings.Waiting));

    private sealed record Listing(Reservation Request, Task<bool> IsAdmitted);

    private static Demand DemandOf(long? writeBytes) => writeBytes is { } bytes ? Demand.Write(bytes) : Demand.Read;
}
