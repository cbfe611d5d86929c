using Medallion.Threading.Redis;
using Microsoft.AspNetCore.DataProtection.StackExchangeRedis;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using OrleansKv.TestKit.Processes;
using RedLockNet.SERedis;
using StackExchange.Redis;

namespace OrleansKv.Redis.Tests;

/// <summary>Clients of Redis as they are published.</summary>
public sealed class ClientTests : RespTest
{
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public async Task StackExchange_Redis_works_with_its_locks_and_is_refused_a_transaction(RedisProtocol protocol)
    {
        await using var redis = await MultiplexAsync(protocol);
        var db = redis.GetDatabase();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => db.StringSetAsync($"k{i}", i)));
        Assert.Equal(300, await redis.GetServers()[0].KeysAsync(pattern: "k*").CountAsync());

        Assert.True(await db.LockTakeAsync("lock", "me", Long));
        Assert.False(await db.LockTakeAsync("lock", "you", Long));
        Assert.True(await db.LockExtendAsync("lock", "me", 2 * Long));
        Assert.InRange((await db.KeyTimeToLiveAsync("lock"))!.Value, 1.5 * Long, 2 * Long);
        Assert.False(await db.LockReleaseAsync("lock", "you"));
        Assert.True(await db.LockReleaseAsync("lock", "me"));

        var transaction = db.CreateTransaction();
        _ = transaction.StringSetAsync("k0", "changed");
        var refusal = await Assert.ThrowsAnyAsync<RedisException>(() => transaction.ExecuteAsync());
        Assert.Contains("there are no transactions", refusal.Message);
        var conditional = db.CreateTransaction();
        conditional.AddCondition(StackExchange.Redis.Condition.KeyExists("k0"));
        _ = conditional.StringSetAsync("k0", "changed");
        await Assert.ThrowsAnyAsync<RedisException>(() => conditional.ExecuteAsync());
        Assert.Equal(1, await db.StringIncrementAsync("k0"));
    }

    [Fact]
    public async Task The_distributed_cache_and_the_key_ring_of_ASP_NET_work()
    {
        await using var redis = await MultiplexAsync();
        using var cache = new RedisCache(new RedisCacheOptions
        {
            ConnectionMultiplexerFactory = () => Task.FromResult<IConnectionMultiplexer>(redis),
        });
        await cache.SetAsync("k", [0, 255], new DistributedCacheEntryOptions { SlidingExpiration = Long });
        Assert.Equal([0, 255], await cache.GetAsync("k"));
        Assert.InRange((await redis.GetDatabase().KeyTimeToLiveAsync("k"))!.Value, Long / 2, Long);
        await cache.RemoveAsync("k");
        Assert.Null(await cache.GetAsync("k"));

        var ring = new RedisXmlRepository(() => redis.GetDatabase(), "ring");
        ring.StoreElement(new("first"), "");
        ring.StoreElement(new("second"), "");
        Assert.Equal(["first", "second"], ring.GetAllElements().Select(element => element.Name.LocalName));
    }

    [Fact]
    public async Task DistributedLock_takes_extends_and_releases_a_lock()
    {
        var (store, extended) = Extensions();
        await using var redis = await MultiplexAsync(store: store);
        var mutex = new RedisDistributedLock(
            "lock", redis.GetDatabase(), how => how.Expiry(Long).ExtensionCadence(TimeSpan.FromMilliseconds(50)));
        await using (await mutex.AcquireAsync(Poll.Patience))
        {
            Assert.Null(await mutex.TryAcquireAsync());
            await extended.Soon();
        }
        Assert.False(await redis.GetDatabase().KeyExistsAsync("lock"));
    }

    [Fact]
    public async Task RedLock_takes_extends_and_releases_a_lock()
    {
        var (store, extended) = Extensions();
        await using var redis = await MultiplexAsync(store: store);
        using var locks = RedLockFactory.Create([redis]);
        var second = TimeSpan.FromSeconds(1);
        await using (var held = await locks.CreateLockAsync("a", 2 * second, Poll.Patience, second))
        {
            Assert.True(held.IsAcquired);
            await extended.Soon();
        }
        Assert.False(await redis.GetDatabase().KeyExistsAsync("redlock:a"));
    }

    [ProgramFact("redis-cli")]
    public async Task The_command_line_of_Redis_works()
    {
        var url = $"redis://{(await StartAsync()).Address}";
        async Task<string> RunAsync(string input, params string[] arguments) =>
            (await ProgramRun.EndAsync(new("redis-cli", ["-u", url, .. arguments]), input)).Output;
        Assert.EndsWith("errors: 0, replies: 2", await RunAsync("SET a 1\r\nHSET b f 2\r\n", "--pipe"));
        Assert.Equal("a\nb", await RunAsync("", "--scan"));
        Assert.Equal("2\nf 2", await RunAsync("INCR a\nHGETALL b\n", "-3"));
    }

    [NodeRedisFact]
    public async Task The_client_for_Node_works()
    {
        const string script = """
            (async () => {
              const redis = await require("redis").createClient({ url: process.argv[1] }).connect();
              await Promise.all([redis.set("a", "1", { EX: 60 }), redis.hSet("b", { f: "2" })]);
              const refusal = await redis.multi().del("a").exec().catch(error => error.message.slice(0, 9));
              const keys = [];
              for await (const page of redis.scanIterator({ COUNT: 1 })) keys.push(page);
              console.log([await redis.incr("a"), (await redis.hGetAll("b")).f, keys.flat(), refusal].join(" "));
              await redis.quit();
            })();
            """;
        var run = await ProgramRun.EndAsync(new("node", ["-e", script, $"redis://{(await StartAsync()).Address}"]));
        Assert.Equal("2 2 a,b ERR MULTI", run.Output + run.Error);
    }

    private static (HookedStore Store, Task Extended) Extensions()
    {
        var extended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var store = new HookedStore();
        store.Change = (_, change, apply) =>
        {
            if (change.Kind == ChangeKind.Touch) extended.TrySetResult();
            return apply();
        };
        return (store, extended.Task);
    }

    private async Task<ConnectionMultiplexer> MultiplexAsync(
        RedisProtocol? protocol = null, IKeyValueStore? store = null)
    {
        var patience = (int)Poll.Patience.TotalMilliseconds;
        return await ConnectionMultiplexer.ConnectAsync((await StartAsync(store)).Address, options =>
        {
            (options.ConnectTimeout, options.SyncTimeout, options.AsyncTimeout) = (patience, patience, patience);
            options.Protocol = protocol;
        });
    }
}

/// <summary>Skipped, with the reason, unless NODE_PATH names a folder with the npm package "redis".</summary>
public sealed class NodeRedisFactAttribute : FactAttribute
{
    public NodeRedisFactAttribute() => Skip = (Environment.GetEnvironmentVariable("NODE_PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, "redis", "package.json")))
        ? null
        : "The npm package redis is not in NODE_PATH.";
}
