namespace OrleansKv.Client.Tests.Locks;

/// <summary>Locks in virtual time, one case at a time. docs/locks.md.</summary>
public sealed class LockTests
{
    private const string Holder = "locks/job/holder";
    private const string Write = $"set {Holder}";

    [Fact]
    public Task A_lock_is_renewed_until_it_is_released_and_its_token_grows() => LockWorld.RunAsync(async world =>
    {
        var (a, b) = (world.Join("a"), world.Join("b"));
        var first = await a.AcquireAsync();
        Assert.Equal(new("a", first.Token), await b.GetLeaderAsync("job"));
        await world.PassAsync(100);
        Assert.Null(await b.TryAcquireAsync());
        Assert.Equal(new("a", first.Token), await b.GetLeaderAsync("job"));
        Assert.False(first.Lost.IsCancellationRequested);
        await first.DisposeAsync();
        Assert.True(first.Lost.IsCancellationRequested);
        await using var second = await b.TryAcquireAsync();
        Assert.True(second!.Token > first.Token);
        await first.DisposeAsync();
        Assert.Equal("b", (await a.GetLeaderAsync("job"))!.Value);
    });

    [Theory, InlineData(2.2), InlineData(3.5)]
    public Task A_lock_is_kept_and_passed_on_while_every_answer_is_late(double late) =>
        LockWorld.RunAsync(async world =>
        {
            var a = world.Join("a");
            var b = world.Join("b");
            var first = await a.AcquireAsync();
            a.Network = b.Network = _ => new Trip(Back: late);
            var waiting = b.AcquireAsync();
            await world.PassAsync(100);
            Assert.False(first.Lost.IsCancellationRequested);
            await first.DisposeAsync();
            await using var second = await waiting;
            await world.PassAsync(100);
            Assert.False(second.Lost.IsCancellationRequested);
        });

    /// <summary>Otherwise the lease's first transaction would compare the key with a value that it never had.</summary>
    [Fact]
    public Task The_renewals_of_a_failed_acquisition_do_not_count_for_the_next() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        var claim = new LockClaim(a, Holder, a.Options);
        a.Network = _ => new Trip(Back: 9);
        await Assert.ThrowsAsync<StoreUnavailableException>(claim.TryAcquireAsync);
        Assert.True(claim.WasRenewed);

        a.Network = _ => Trip.Quick;
        await world.PassAsync(20);
        Assert.True(await claim.TryAcquireAsync());
        Assert.False(claim.IsRenewal(Assert.IsType<ReadResult.Found>(world.Read(Holder)).Value));
        Assert.False(claim.WasRenewed);
    });

    [Fact]
    public Task A_hundred_waiters_are_served_in_order_with_a_few_requests_each() => LockWorld.RunAsync(async world =>
    {
        var first = await world.Join("first").AcquireAsync();
        var (served, waiters) = (new List<int>(), new List<Task>());
        async Task WaitAsync(int i)
        {
            var waiter = world.Join($"{i}");
            await using var lease = await waiter.AcquireAsync();
            served.Add(i);
            await world.PassAsync(0.01);
        }
        for (var i = 0; i < 100; i++)
        {
            waiters.Add(WaitAsync(i));
            await world.PassAsync(0.01);
        }
        world.Requests = 0;
        await first.DisposeAsync();
        await Task.WhenAll(waiters);
        Assert.Equal(Enumerable.Range(0, 100), served);
        Assert.InRange(world.Requests, 300, 800);
        Assert.Empty(world.List("locks/"));
    });

    [Fact]
    public Task A_waiter_behind_others_sends_one_request_in_six_seconds() => LockWorld.RunAsync(async world =>
    {
        await world.Join("holder").AcquireAsync();
        for (var i = 0; i < 20; i++) _ = world.Join($"{i}").AcquireAsync();
        await world.PassAsync(1);
        world.Requests = 0;
        await world.PassAsync(60);
        // The holder and the first waiter send about 50.
        Assert.InRange(world.Requests, 19 * 10, (19 * 10) + 60);
        Assert.Equal(20, world.List("locks/job/waiter-").Count);
    });

    [Fact]
    public Task A_waiter_without_a_watch_notices_that_the_one_ahead_has_left() => LockWorld.RunAsync(async world =>
    {
        var lease = await world.Join("a").AcquireAsync();
        var ahead = world.Join("b").AcquireAsync();
        await world.PassAsync(0.1);
        var blind = world.Join("c");
        blind.WatchDelay = Trip.Never;
        var waiting = blind.AcquireAsync();
        await world.PassAsync(0.1);
        await lease.DisposeAsync();
        await (await ahead).DisposeAsync();
        await (await waiting).DisposeAsync();
        Assert.InRange(world.Now.TotalSeconds, 0.2, 7.3);
    });

    [Fact]
    public Task A_holder_that_acquires_again_queues_behind_the_waiters() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        var lease = await a.AcquireAsync();
        var waiting = world.Join("b").AcquireAsync();
        await world.PassAsync(1);
        await lease.DisposeAsync();
        Assert.Null(await a.TryAcquireAsync());
        await (await waiting).DisposeAsync();
    });

    [Fact]
    public Task Waiters_that_give_up_leave_the_queue_at_once() => LockWorld.RunAsync(async world =>
    {
        await using var lease = await world.Join("a").AcquireAsync();
        using var stop = new CancellationTokenSource();
        var (canceled, timed) = (world.Join("b").AcquireAsync(stop.Token), world.Join("c").TryAcquireAsync(2));
        world.After(LockWorld.Seconds(1), stop.Cancel);
        Assert.Equal(
            stop.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled)).CancellationToken);
        Assert.Null(await timed);
        Assert.InRange(world.Now.TotalSeconds, 1.9, 2.1);
        Assert.Equal([Holder], world.List("locks/").Select(key => key.Key.Text));
    });

    [Fact]
    public Task A_stopped_waiter_is_passed_after_ten_seconds_whatever_its_ttl() => LockWorld.RunAsync(async world =>
    {
        var (lease, b) = (await world.Join("a").AcquireAsync(), world.Join("b", 600));
        var stopped = b.AcquireAsync();
        await world.PassAsync(0.1);
        var next = world.Join("c").AcquireAsync();
        b.Clock.Stop(60);
        await lease.DisposeAsync();
        await (await next).DisposeAsync();
        Assert.InRange(world.Now.TotalSeconds, 10, 10.2);
        await (await stopped).DisposeAsync();
    });

    [Theory]
    [InlineData(0.5, 0.6)]
    [InlineData(Trip.Never, 3.5)]
    public Task A_release_is_noticed_if_the_watch_starts_after_it_or_never(double watchDelay, double within) =>
        LockWorld.RunAsync(async world =>
        {
            var (lease, b) = (await world.Join("a").AcquireAsync(), world.Join("b"));
            b.WatchDelay = watchDelay;
            var waiting = b.AcquireAsync();
            await world.PassAsync(0.1);
            await lease.DisposeAsync();
            await (await waiting).DisposeAsync();
            Assert.InRange(world.Now.TotalSeconds, 0.5, within);
        });

    [Theory]
    [InlineData(Trip.Never)]
    [InlineData(9)]
    public Task A_lock_whose_answer_was_lost_or_late_is_confirmed_first(double back) =>
        LockWorld.RunAsync(async world =>
        {
            var a = world.Join("a");
            a.Once(Write, new(Back: back));
            await using var lease = await a.TryAcquireAsync();
            a.Network = _ => new(Trip.Never);
            await world.PassAsync(12);
            Assert.False(lease!.Lost.IsCancellationRequested);
            Assert.Equal(new("a", lease.Token), await world.Join("b").GetLeaderAsync("job"));
        });

    [Fact]
    public Task A_lock_that_expired_before_its_answer_arrived_is_not_returned() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a", 2);
        a.Once(Write, new(Back: 5));
        var late = a.TryAcquireAsync();
        await world.PassAsync(1);
        await using var lease = await world.Join("b").AcquireAsync();
        Assert.Null(await late);
        Assert.Equal("b", (await a.GetLeaderAsync("job"))!.Value);
    });

    [Fact]
    public Task A_call_that_is_canceled_while_it_creates_the_lock_releases_it() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        a.Once(Write, new(There: 1));
        using var stop = new CancellationTokenSource();
        world.After(LockWorld.Seconds(0.5), stop.Cancel);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => a.AcquireAsync(stop.Token));
        await world.PassAsync(1);
        Assert.Empty(world.List("locks/"));
    });

    [Theory]
    [InlineData(0.001, Trip.Never)]
    [InlineData(Trip.Never, 0.001)]
    [InlineData(3, 0.001)]
    public Task A_renewal_and_a_release_with_an_unknown_outcome_are_repeated(double there, double back) =>
        LockWorld.RunAsync(async world =>
        {
            var a = world.Join("a");
            var lease = await a.AcquireAsync();
            a.Once(Write, new(there, back));
            await world.PassAsync(60);
            Assert.False(lease.Lost.IsCancellationRequested);
            a.Once($"delete {Holder}", new(there, back));
            await lease.DisposeAsync();
            Assert.Empty(world.List("locks/"));
        });

    [Fact]
    public Task A_release_during_a_renewal_deletes_the_key() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        var lease = await a.AcquireAsync();
        a.Once(Write, new(Back: 1));
        await world.PassAsync(0.5);
        await lease.DisposeAsync();
        Assert.Empty(world.List("locks/"));
    });

    [Fact]
    public Task A_delayed_request_that_creates_the_key_again_does_not_prolong_a_lease() =>
        LockWorld.RunAsync(async world =>
        {
            var a = world.Join("a");
            a.WatchDelay = Trip.Never;
            a.Once(Write, new(There: 12));
            await using var lease = await a.AcquireAsync();
            world.Clear();
            await (await world.Join("b").AcquireAsync()).DisposeAsync();
            await world.PassAsync(5);
            Assert.Equal("a", (await a.GetLeaderAsync("job"))!.Value);
            Assert.True(lease.Lost.IsCancellationRequested);
        });

    [Fact]
    public Task A_holder_that_is_cut_off_gives_up_before_its_key_expires() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a", 10);
        await using var lease = await a.AcquireAsync();
        a.Network = _ => new(Trip.Never);
        var lostAt = TimeSpan.Zero;
        lease.Lost.Register(() => lostAt = world.Now);
        lease.Lost.Register(() => throw new InvalidOperationException("A callback may throw."));
        await using var next = await world.Join("b").AcquireAsync();
        Assert.InRange(lostAt.TotalSeconds, 7.9, 8.1);
        Assert.InRange(world.Now.TotalSeconds, 10, 10.2);
    });

    [Fact]
    public Task After_a_pause_Lost_is_canceled_before_any_timer_has_run() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        await using var lease = await a.AcquireAsync();
        a.Clock.Stop(20);
        await world.PassAsync(14);
        Assert.True(lease.Lost.IsCancellationRequested);
    });

    [Fact]
    public Task After_a_clear_the_holder_stops_first_and_the_waiters_keep_their_order() =>
        LockWorld.RunAsync(async world =>
        {
            await using var lease = await world.Join("a").AcquireAsync();
            var (tokens, waiters) = (new List<long> { lease.Token }, new List<Task>());
            async Task WaitAsync(int i)
            {
                await using var next = await world.Join($"{i}").AcquireAsync();
                Assert.True(lease.Lost.IsCancellationRequested);
                Assert.Equal(i, tokens.Count);
                tokens.Add(next.Token);
            }
            for (var i = 1; i <= 5; i++)
            {
                waiters.Add(WaitAsync(i));
                await world.PassAsync(0.213);
            }
            world.Clear();
            await world.PassAsync(0.1);
            Assert.True(lease.Lost.IsCancellationRequested);
            await Task.WhenAll(waiters);
            Assert.Equal(tokens.Distinct().Order(), tokens);
        });

    [Fact]
    public Task A_holder_whose_key_is_replaced_between_two_events_notices_it() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        var lease = await a.AcquireAsync();
        await world.PassAsync(1);
        world.Apply(Holder, Value.FromText("by hand"), null, a);
        await world.PassAsync(0.1);
        Assert.True(lease.Lost.IsCancellationRequested);
        await lease.DisposeAsync();
        Assert.Equal("by hand", (await a.GetLeaderAsync("job"))!.Value);
    });

    [Fact]
    public Task Names_that_look_like_keys_of_another_lock_are_independent() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        await using var inner = await a.AcquireLockAsync("job/holder", a.Options);
        await using var place = await a.AcquireLockAsync("job/waiter-000000000000", a.Options);
        await using var lease = await a.TryAcquireAsync();
        Assert.NotNull(lease);
    });

    [Fact]
    public Task Invalid_arguments_and_an_unreachable_store_are_reported() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        foreach (var name in new[] { "", "\ud800", new('é', 257) })
            await Assert.ThrowsAsync<ArgumentException>("name", () => a.AcquireLockAsync(name));
        LockOptions[] invalid =
        [
            new() { TimeToLive = LockWorld.Seconds(1.9) }, new() { TimeToLive = TimeSpan.MaxValue },
            new() { Value = null! }, new() { Value = "\ud800" }, new() { Value = new('x', 16_385) },
        ];
        foreach (var options in invalid)
            await Assert.ThrowsAsync<ArgumentException>("options", () => a.AcquireLockAsync("job", options));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("wait", () => a.TryAcquireAsync(-2));
        Assert.Equal(0, world.Requests);
        a.Network = _ => new(Trip.Never);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => a.AcquireAsync());
    });

    [Fact]
    public Task A_leader_that_is_cut_off_stops_its_work_and_leads_again_later() => LockWorld.RunAsync(async world =>
    {
        var (a, b, terms) = (world.Join("a", 5), world.Join("b", 5), new List<string>());
        var first = a.RunWhileLeaderAsync("job", async (_, stop) =>
        {
            terms.Add("a begins");
            if (terms.Count > 1) return;
            a.Network = _ => new(Trip.Never);
            stop.Register(() => terms.Add("a ends"));
            await new TaskCompletionSource().Task.WaitAsync(stop);
        }, a.Options);
        await world.PassAsync(1);
        await Assert.ThrowsAsync<FormatException>(() => b.RunWhileLeaderAsync("job", async (_, _) =>
        {
            terms.Add("b begins");
            await world.PassAsync(30);
            a.Network = _ => Trip.Quick;
            throw new FormatException();
        }, b.Options));
        await first;
        Assert.Equal(["a begins", "a ends", "b begins", "a begins"], terms);
        Assert.Null(await a.GetLeaderAsync("job"));
    });

    [Fact]
    public Task A_canceled_leader_keeps_the_lock_until_its_work_has_ended() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a", 2);
        using var stop = new CancellationTokenSource();
        world.After(LockWorld.Seconds(1), stop.Cancel);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => a.RunWhileLeaderAsync("job", async (_, token) =>
        {
            await world.PassAsync(10);
            Assert.NotNull(await a.GetLeaderAsync("job", CancellationToken.None));
            token.ThrowIfCancellationRequested();
        }, a.Options, stop.Token));
        Assert.Null(await a.GetLeaderAsync("job"));
    });
}
