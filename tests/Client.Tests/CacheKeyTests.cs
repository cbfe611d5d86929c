using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using OrleansKv.Client.Caching;
using OrleansKv.Client.Tests.Support;
using OrleansKv.DistributedLock;

namespace OrleansKv.Client.Tests;

/// <summary>Every string is a key, also with an application's lower limit. docs/integrations.md, Cache.</summary>
public sealed class CacheKeyTests : IAsyncLifetime
{
    private static readonly string[] Texts =
    [
        "", "_/tokens", "/x", "half \ud83d", "half \ud83e", "half \ude00", "half \ufffd", "half ?", "\ude00\ud83d",
        new string('k', 2000) + '\ud800', new string('k', 2000) + '\ud801', new string('k', 2000) + '\ufffd',
        "_/" + new string('k', 2000), new('€', 299), new('€', 301), string.Concat(Enumerable.Repeat("😀", 300)),
        .. new[] { 1019, 894, 901, 388, 389, 895, 900, 1018 }.Select(length => new string('k', length)),
    ];

    private KvCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await KvCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(null, "cache/", 1)]
    [InlineData(null, "_", 1)]
    [InlineData("shop", "cache/", 1)]
    [InlineData("shop", "", 1)]
    [InlineData("shop", "p", 512)]
    public async Task Every_string_has_an_entry_of_its_own(string? application, string part, int times)
    {
        var prefix = string.Concat(Enumerable.Repeat(part, times));
        var store = _cluster.Client(o => o.Application = application);
        var (writer, reader) = (Cache(store, prefix), Cache(store, prefix));
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) };
        foreach (var (i, key) in Texts.Index()) await writer.SetStringAsync(key, $"{i}", sliding);
        var names = await store.ListAsync(prefix).Select(entry => entry.Key[prefix.Length..]).ToListAsync();
        Assert.Equal(Texts.Length, names.Count);
        foreach (var name in names.Except(Texts)) Assert.Null(await reader.GetStringAsync(name));
        foreach (var (i, key) in Texts.Index().Reverse()) Assert.Equal($"{i}", await reader.GetStringAsync(key));
        foreach (var key in Texts) await Cache(store, prefix).RemoveAsync(key);
        Assert.Empty(await store.ListAsync().ToListAsync());
    }

    [Fact]
    public async Task A_value_above_the_limit_is_refused_as_the_manual_says()
    {
        var cache = Cache(_cluster.Client(), "cache/");
        await cache.SetStringAsync("k", "before");
        var refused = await Assert.ThrowsAsync<RequestRefusedException>(
            () => cache.SetAsync("k", new byte[Limits.ValueBytes + 1]));
        Assert.Equal((413, "value-too-long"), (refused.Status, refused.Type));
        Assert.Equal("before", await cache.GetStringAsync("k"));
    }

    [Fact]
    public async Task The_longest_key_of_an_application_keeps_its_name_and_a_refusal_is_remembered()
    {
        var store = _cluster.Client(o => o.Application = "shop");
        var (cache, longest) = (Cache(store, "cache/"), new string('k', 894));
        await store.SetStringAsync("cache/" + longest, "as 0.3 stored it");
        await cache.SetAsync(longest + "k", new byte[Limits.ValueBytes]);
        _cluster.A.Requests.Clear();
        Assert.Equal("as 0.3 stored it", await cache.GetStringAsync(longest));
        Assert.Equal(Limits.ValueBytes, (await cache.GetAsync(longest + "k"))!.Length);
        Assert.Equal(2, _cluster.A.Requests.Count);
    }

    [Fact]
    public async Task The_output_cache_of_an_application_takes_every_string_as_a_key_and_as_a_tag()
    {
        await using var services = new ServiceCollection()
            .AddSingleton<IKeyValueClient>(_cluster.Client(o => o.Application = "shop"))
            .AddOrleansKvOutputCache(o => (o.KeyPrefix, o.Deadline) = (new('p', 512), Poll.Patience))
            .BuildServiceProvider();
        var cache = services.GetRequiredService<IOutputCacheStore>();
        foreach (var (i, key) in Texts.Index())
            await cache.SetAsync(key, [(byte)i], [key], TimeSpan.FromHours(1), default);
        foreach (var (i, key) in Texts.Index())
        {
            Assert.Equal(i, (await cache.GetAsync(key, default))!.Single());
            await cache.EvictByTagAsync(key, default);
            Assert.Null(await cache.GetAsync(key, default));
        }
    }

    [Fact]
    public async Task The_locks_of_an_application_take_the_same_names_as_others()
    {
        var store = _cluster.Client(o => o.Application = "shop");
        var (longest, options) = (new string('k', 512), new LockOptions { TimeToLive = TimeSpan.FromMinutes(5) });
        var provider = new OrleansKvLockProvider(store, options);
        var handles = await Task.WhenAll(
            Texts.Append(longest).Select(name => provider.CreateLock(name).TryAcquireAsync().AsTask()));
        using var stop = new CancellationTokenSource();
        var waiter = store.RunWhileLeaderAsync(longest, (_, _) => Task.CompletedTask, options, stop.Token);
        await Poll.UntilAsync("it waits", async () => await store.ListAsync($"locks/{longest}/waiter-").AnyAsync());
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiter);
        foreach (var handle in handles) await Assert.IsType<OrleansKvLockHandle>(handle).DisposeAsync();
        await Assert.ThrowsAsync<ArgumentException>("name", () => store.AcquireLockAsync("half \ud83d"));
    }

    private static OrleansKvCache Cache(IKeyValueClient store, string prefix) => new(
        store, Options.Create(new OrleansKvCacheOptions { KeyPrefix = prefix, Deadline = Poll.Patience }),
        TimeProvider.System);
}
