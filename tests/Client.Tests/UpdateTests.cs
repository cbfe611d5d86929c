using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/client.md, Calls and Updates.</remarks>
public sealed class UpdateTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task The_condition_of_an_update_is_checked_in_every_round()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        var ifExists = new UpdateOptions { Condition = Condition.Exists };
        await store.SetAsync("k", 1);
        Assert.Equal(2, (await store.UpdateAsync<int>("k", n => n + 1, ifExists)).Value);

        await Assert.ThrowsAsync<ConditionFailedException>(() => store.UpdateAsync<int>("k", Delete, ifExists));
        Assert.Null(await store.FindAsync<int>("k"));

        int Delete(int old)
        {
            Assert.True(store.DeleteAsync("k").Result);
            return old;
        }
    }

    [Fact]
    public async Task Null_creates_no_key_and_is_stored_in_an_existing_one()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        Assert.Equal(new(null, 0, null), await store.UpdateAsync<string?>("k", old => old));
        Assert.Equal(new(null, 0, null), await store.UpdateAsync<int?>("k", n => n + 1, new() { TimeToLive = Hour }));
        Assert.Equal(new(null, 0, null), await store.UpdateAsync<Value?>("k", old => old, new UpdateOptions()));
        Assert.All(cluster.A.Requests, request => Assert.Equal("GET", request.Method));

        var revision = await store.SetAsync("k", "v", WriteOptions.IfAbsent);
        Assert.Equal(revision + 1, (await store.UpdateAsync<string?>("k", _ => null)).Revision);
        Assert.Equal("null", await store.GetStringAsync("k"));
        Assert.NotEqual(0, (await store.UpdateAsync<int>("zero", n => n)).Revision);
    }

    [Fact]
    public async Task An_unknown_update_does_not_pass_on_the_advice_to_retry()
    {
        var problem = $$"""{"type":"urn:orleanskv:outcome-unknown","detail":"Slow.{{ResultTable.RetryAdvice}}"}""";
        var net = new Scripted().Then(404).ThenBody(504, problem);
        using var client = net.Client(retry => retry.LostAnswerRetries = 0);
        var e = await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.UpdateAsync<int>("k", n => n + 1));
        Assert.EndsWith("Slow. Repeat the update only if its function recognizes its own earlier change.", e.Message);
    }

    [Fact]
    public async Task An_update_whose_scheduler_stays_blocked_ends_with_the_cause_and_never_runs_its_function()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client(o => o.Retry.Deadline = TimeSpan.FromMilliseconds(50), time: new PatientTime());
        var grain = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.A.Fault = async (_, next) =>
        {
            await begun.Task;
            await next();
        };
        var calls = 0;

        var e = await Assert.ThrowsAsync<ChangeNotAppliedException>(() => grain.StartNew(BlockIndirectly).Unwrap());

        Assert.Contains("Await the call instead of blocking", e.Message);
        Assert.Equal(0, await grain.StartNew(() => calls));

        Task BlockIndirectly()
        {
            var update = store.UpdateAsync<int>("k", _ => ++calls);
            begun.SetResult();
            Task.WaitAny([update], Poll.Patience);
            return update;
        }
    }

    [Fact]
    public async Task A_revision_or_a_token_may_take_the_place_of_the_options()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        var stop = new CancellationToken(canceled: true);
        Func<Task>[] calls =
        [
            () => store.SetAsync("k", 1, stop),
            () => store.SetAsync("k", 1, TypedCalls.InfoOf<int>(store), stop),
            () => store.TrySetAsync("k", Value.FromText("v"), stop),
            () => store.SetStringAsync("k", "v", stop),
            () => store.SetBytesAsync("k", new byte[1], stop),
            () => store.IncrementAsync("k", 1, stop),
            () => store.TouchAsync("k", Hour, stop),
            () => store.UpdateAsync<int>("k", n => n, stop),
            () => store.DeleteAsync("k", stop),
        ];
        foreach (var call in calls) await Assert.ThrowsAnyAsync<OperationCanceledException>(call);

        var revision = await store.SetAsync("k", 1, default);
        await Assert.ThrowsAsync<ConditionFailedException>(() => store.DeleteAsync("k", ifRevision: revision + 1));
        Assert.True(await store.DeleteAsync("k", ifRevision: revision));
        await store.UpdateAsync("k", n => n, TypedCalls.InfoOf<int>(store), null);
        Assert.True(await store.DeleteAsync("k", default, default)); // options, and not the revision 0
    }
}
