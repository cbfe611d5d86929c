using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Services;

/// <summary>Four bugs of applications: the test cluster exposes each, and lets the corrected code pass.</summary>
/// <remarks>docs/fault-tests.md.</remarks>
public abstract class ClassicBugTests(SiloCluster cluster) : SiloTest(cluster)
{
    protected abstract IKeyValueClient Store { get; }

    [Theory]
    [InlineData(null, true, 2), InlineData("order-1", true, 1), InlineData("order-1", false, 1)]
    public async Task A_retry_without_an_id_counts_twice(string? id, bool applied, int expected)
    {
        var key = Cluster.NewKey();
        var options = new WriteOptions { IdempotencyKey = id };
        Cluster.Store.MakeNextWriteUnknown(key, applied);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Store.IncrementAsync(key, 1, options));
        Assert.Equal(expected, await Store.IncrementAsync(key, 1, options));
    }

    [Fact]
    public async Task Taking_unknown_for_failure_refuses_a_guest_who_has_the_seat() =>
        Assert.False(await IsAnswerTrueAsync(applied: true, onUnknown: _ => Task.FromResult(false)));

    [Fact]
    public async Task Taking_unknown_for_success_confirms_a_seat_that_is_free() =>
        Assert.False(await IsAnswerTrueAsync(applied: false, onUnknown: _ => Task.FromResult(true)));

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Repeating_a_reservation_under_its_id_gives_a_true_answer(bool applied) =>
        Assert.True(await IsAnswerTrueAsync(applied, async seat => await ReserveAsync(seat) is WriteResult.Committed));

    [Fact]
    public async Task A_read_and_a_write_without_a_condition_lose_an_update()
    {
        Assert.Equal(1, await AddTwiceAsync(async k => await Store.SetAsync(k, await Store.GetAsync<int>(k) + 1)));
        Assert.Equal(2, await AddTwiceAsync(key => Store.UpdateAsync<int>(key, n => n + 1)));
        Assert.Equal(2, await AddTwiceAsync(key => Store.UpdateManyAsync([key], d => d.Set(key, d.Get<int>(key) + 1))));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Every_kind_of_write_gets_the_unknown_outcome_that_was_ordered(bool applied)
    {
        var key = $"a b/{Cluster.NewKey()}";
        Func<Task>[] writes =
        [
            () => Store.UpdateAsync<int>(key, n => n + 1),
            () => Store.UpdateManyAsync([key], draft => draft.Set(key, draft.Get<int>(key) + 1)),
            () => Store.DeleteAsync(key),
            () => Cluster.Client.GetGrain<IKeyGrain>(key).IncrementAsync(),
            async () => ((BatchResult.Written)(await Store.BatchAsync([new BatchOperation.Increment(key)]))[0])
                .Result.OrThrow(key),
        ];
        foreach (var write in writes)
        {
            await Store.SetAsync(key, 1);
            Cluster.Store.MakeNextWriteUnknown(key, applied);
            await Assert.ThrowsAsync<OutcomeUnknownException>(write);
            Assert.Equal(applied, await Store.GetAsync<int>(key) != 1);
        }
    }

    [Fact]
    public async Task An_applied_outcome_waits_for_a_write_that_commits()
    {
        var key = Cluster.NewKey();
        var ifExists = new BatchOperation.Increment(key, 1, WriteOptions.IfExists);
        Cluster.Store.MakeNextWriteUnknown(key, applied: true);
        await Store.TryChangeAsync(ifExists);
        await Store.BatchAsync([ifExists]);
        await Store.TransactAsync(new Transaction().If(key, Condition.Exists).Then(new BatchOperation.Delete(key)));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Store.SetAsync(key, 1));
    }

    private Task<WriteResult> ReserveAsync(string seat) =>
        Store.TrySetAsync(seat, "ada", WriteOptions.IfAbsent with { IdempotencyKey = "booking-1" });

    /// <param name="onUnknown">What the application tells its guest: true if the seat is reserved.</param>
    private async Task<bool> IsAnswerTrueAsync(bool applied, Func<string, Task<bool>> onUnknown)
    {
        var seat = Cluster.NewKey();
        Cluster.Store.MakeNextWriteUnknown(seat, applied);
        Assert.IsType<WriteResult.Unknown>(await ReserveAsync(seat));
        var isConfirmed = await onUnknown(seat);
        return isConfirmed == (await Store.GetAsync<string>(seat) == "ada");
    }

    private async Task<int> AddTwiceAsync(Func<string, Task> addOne)
    {
        var cluster = Cluster.Store;
        var key = Cluster.NewKey();

        var held = cluster.HoldNextWrite(key);
        var first = addOne(key);
        await held.WaitUntilHeldAsync();
        await addOne(key);
        await held.ReleaseAsync();
        await first;

        return await Store.GetAsync<int>(key);
    }
}

[Collection(SiloCollection.Name), Tier(2)]
public sealed class ClassicBugsOverOrleansTests(SiloCluster cluster) : ClassicBugTests(cluster)
{
    protected override IKeyValueClient Store => Cluster.Store.Client;
}

[Collection(SiloCollection.Name), Tier(2)]
public sealed class ClassicBugsOverHttpTests(SiloCluster cluster) : ClassicBugTests(cluster)
{
    protected override IKeyValueClient Store => Cluster.Store.ClientOverHttp;
}
