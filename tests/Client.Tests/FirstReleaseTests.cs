using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client.Http;
using OrleansKv.Client.Tests.Support;
using OrleansKv.Consensus;
using OrleansKv.Grains;

namespace OrleansKv.Client.Tests;

/// <summary>Source code as programs of the first release spell it, including its using directives.</summary>
public sealed class FirstReleaseTests
{
    [Fact]
    public async Task Every_call_takes_its_token_by_the_old_name_and_passes_it_on()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (client, stop) = (cluster.Client(), new CancellationToken(canceled: true));
        var type = client.Json.GetTypeInfo<int>();
        Func<Task>[] calls =
        [
            () => client.TryGetAsync("k", cancellation: stop),
            () => client.TrySetAsync("k", Value.FromText("v"), cancellation: stop),
            () => client.TryDeleteAsync("k", cancellation: stop),
            () => client.TryIncrementAsync("k", cancellation: stop),
            () => client.TryTouchAsync("k", null, cancellation: stop),
            () => client.TryClearAsync(cancellation: stop),
            () => client.BatchAsync([new BatchOperation.Get("k")], cancellation: stop),
            async () => await client.ListAsync(cancellation: stop).ToListAsync(),
            async () => await client.WatchAsync(cancellation: stop).FirstAsync(),
            () => client.GetStatusAsync(cancellation: stop),
            () => client.GetBytesAsync("k", cancellation: stop),
            () => client.GetStringAsync("k", cancellation: stop),
            () => client.SetBytesAsync("k", new byte[1], cancellation: stop),
            () => client.SetStringAsync("k", "v", cancellation: stop),
            () => client.DeleteAsync("k", cancellation: stop),
            () => client.IncrementAsync("k", 2, cancellation: stop),
            () => client.TouchAsync("k", null, cancellation: stop),
            () => client.ClearAsync(cancellation: stop),
            () => client.GetAsync<int>("k", cancellation: stop),
            () => client.GetAsync("k", type, cancellation: stop),
            () => client.FindAsync<int>("k", cancellation: stop),
            () => client.FindAsync("k", type, cancellation: stop),
            () => client.SetAsync("k", 1, cancellation: stop),
            () => client.SetAsync("k", 1, ifRevision: 7, cancellation: stop),
            () => client.SetAsync("k", 1, type, cancellation: stop),
            () => client.UpdateAsync<int>("k", n => n + 1, cancellation: stop),
            () => client.UpdateAsync("k", n => n + 1, type, cancellation: stop),
        ];
        foreach (var call in calls) await Assert.ThrowsAnyAsync<OperationCanceledException>(call);
        Assert.Throws<ArgumentNullException>(() => ((IStoreGrain)null!).WatchAsync(cancellation: stop));
    }

    [Fact]
    public async Task The_other_arguments_keep_their_defaults_and_their_meaning()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (client, go) = (cluster.Client(), CancellationToken.None);
        Assert.Equal(1, await client.IncrementAsync("n", cancellation: go));
        await Assert.ThrowsAsync<ConditionFailedException>(() =>
            client.SetAsync("n", 5, new WriteOptions { Condition = Condition.Absent }, cancellation: go));
        Assert.Null(Assert.Single(await client.ListAsync(cancellation: go).ToListAsync()).ValueOrNull);
        var status = await client.GetStatusAsync(cancellation: go);
        Assert.Equal("standalone", (status with { Silo = "none" }).Mode);
    }

    [Fact]
    public void The_deadline_of_a_change_is_accepted_and_ignored() => Assert.Equal(
        new KeyChange { IdLow = 1 }.ToChange(), new KeyChange { IdLow = 1, Deadline = 7 }.ToChange());
}
