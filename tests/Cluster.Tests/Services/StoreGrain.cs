using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime;
using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Services;

public interface IApplicationGrain : IGrainWithStringKey
{
    Task CallWithContextAsync();

    Task<bool[]> RunCallbacksAsync();

    Task ThrowAsync(int failure);
}

/// <summary>A grain of an application. It has the name of one of the store's, which is in this process too.</summary>
public sealed class StoreGrain(IKeyValueClient store, [FromKeyedServices("orleanskv")] IGrainFactory keys)
    : Grain, IApplicationGrain
{
    private string Name => this.GetPrimaryKeyString();

    public static KeyValueException[] Failures() =>
    [
        new ConditionFailedException("k", 7), new ConditionFailedException("k", null),
        new ChangeNotAppliedException("why"), new InsufficientStorageException("why"),
        new OutcomeUnknownException("why") { IsForgotten = true }, new StoreUnavailableException("why"),
        new IdempotencyMismatchException("k"), new IncrementRefusedException("why"),
        new RequestRefusedException(413, "value-too-long", "why"), new LockLostException("job"),
        new TakeUnknownException(new("jobs/1", 3, Value.FromText("job"), DateTimeOffset.UnixEpoch), "why"),
    ];

    /// <summary>Orleans has no serializer for this context, so any call that carried it would fail.</summary>
    public async Task CallWithContextAsync()
    {
        var tenant = new Tenant("north");
        RequestContext.Set("tenant", tenant);
        using var stop = new CancellationTokenSource();
        await using var watch = store.WatchAsync(Name, null, stop.Token).GetAsyncEnumerator();
        await watch.MoveNextAsync();

        Assert.Equal(1, await store.IncrementAsync(Name));
        Assert.Equal(2, await keys.GetGrain<IKeyGrain>(Name).IncrementAsync());
        var direct = keys.GetStore().GetAsync(Name); // no async method stands between the grain and Orleans
        Assert.Equal([new("tenant", tenant)], RequestContext.Entries);
        Assert.Equal(2, JsonSerializer.Deserialize<int>((await direct).Value));
        await watch.MoveNextAsync();
        Assert.IsType<StoreEvent.Put>(watch.Current);
        await stop.CancelAsync();

        Assert.Same(tenant, RequestContext.Get("tenant"));
        RequestContext.Clear();
    }

    /// <returns>For each call of a callback, whether it ran in this grain. The updates lose two rounds each.</returns>
    public async Task<bool[]> RunCallbacksAsync()
    {
        var (grain, name, calls) = (TaskScheduler.Current, Name, new List<bool>());
        await store.UpdateAsync<int>(name, _ => Note());
        await store.UpdateManyAsync([name], draft => draft.Set(name, Note()));
        store.UpdateAsync<int>(name, _ => Note()).GetAwaiter().GetResult();
        store.UpdateManyAsync([name], draft => draft.Set(name, Note())).Wait();
        await store.RunWhileLeaderAsync(name, (_, _) => Task.FromResult(Note()));
        return [.. calls];

        int Note()
        {
            calls.Add(TaskScheduler.Current == grain);
            if (calls.Count % 3 != 0) Task.Run(() => store.IncrementAsync(name)).Wait();
            return 0;
        }
    }

    public Task ThrowAsync(int failure) => throw Failures()[failure];

    private sealed record Tenant(string Name);
}
