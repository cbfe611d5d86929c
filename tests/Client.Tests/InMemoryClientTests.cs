using System.Text.Json;
using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests;

/// <summary>What is special about the store in memory; <see cref="InMemoryCallTests"/> has its calls.</summary>
public sealed class InMemoryClientTests
{
    [Fact]
    public async Task The_sample_runs_and_each_client_has_its_own_store()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await store.SetAsync("visits", 41);
        Assert.Equal(42, await store.IncrementAsync("visits"));

        using var other = await InMemoryKeyValueClient.StartAsync(new JsonSerializerOptions());
        Assert.Null(await other.FindAsync<int>("visits"));
        await other.SetAsync("k", new { Day = 1 });
        Assert.Equal("""{"Day":1}""", await other.GetStringAsync("k"));
        var sample = ManualPage.Read("docs/fault-tests.md").Section("## A store in memory").Code("csharp");
        Assert.Empty(ManualPage.MissingFrom("tests/Client.Tests/InMemoryClientTests.cs", sample));
    }

    [Fact]
    public async Task A_key_expires_in_the_background()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await using var watch = store.WatchAsync("k").GetAsyncEnumerator();
        await watch.MoveNextAsync();
        await store.SetAsync("k", 1, new() { TimeToLive = TimeSpan.FromMilliseconds(1) });
        while (watch.Current is not StoreEvent.Expired) await watch.MoveNextAsync().AsTask().Soon();
        Assert.Null(await store.FindAsync<int>("k"));
    }

    [Fact]
    public async Task Disposing_ends_watches_and_later_calls_even_while_a_lock_is_held()
    {
        var store = await InMemoryKeyValueClient.StartAsync();
        var lease = await store.AcquireLockAsync("held");
        await using var watch = store.WatchAsync("k").GetAsyncEnumerator();
        await watch.MoveNextAsync();
        var next = watch.MoveNextAsync().AsTask();

        await store.DisposeAsync().AsTask().Soon();
        await store.DisposeAsync();

        await Assert.ThrowsAsync<StoreUnavailableException>(() => next.Soon());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => store.GetStringAsync("k"));
        await lease.DisposeAsync().AsTask().Soon();
    }
}
