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
    public async Task StackExchange_Redis_works_with_its_locks_and_transactions(RedisProtocol protocol)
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

        var other = redis.GetDatabase(3);
        foreach (var isFirst in new[] { true, false })
        {
            var transaction = other.CreateTransaction();
            transaction.AddCondition(StackExchange.Redis.Condition.KeyNotExists("k0"));
            _ = transaction.ScriptEvaluateAsync("return redis.call('incr', KEYS[1])", ["k0"]);
            _ = transaction.SetAddAsync("set", "a");
            Assert.Equal(isFirst, await transaction.ExecuteAsync());
        }
        Assert.Equal("1 0", $"{await other.StringGetAsync("k0")} {await db.StringGetAsync("k0")}");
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

    [NodeFact(
        "redis", "ioredis", "keyv", "@keyv/redis", "rate-limiter-flexible", "redlock", "connect-redis",
        "express-session", "rate-limit-redis", "express-rate-limit", "redis-semaphore", "socket.io",
        "@socket.io/redis-adapter")]
    // Only require() searches NODE_PATH. The option lets it load the packages that export only ES modules.
    public Task The_libraries_for_Node_work() => RunAsync("node", "node.js", "--conditions=import");

    [PythonFact("redis", "django", "django_redis", "flask_limiter")]
    public Task The_libraries_for_Python_work() => RunAsync(PythonFactAttribute.Program, "python.py");

    /// <summary>The script gets two nodes. An error that its library swallows would still be counted.</summary>
    private async Task RunAsync(string program, string script, params string[] options)
    {
        var (nodes, file) = (await StartTwoAsync(), Path.Combine(AppContext.BaseDirectory, "Libraries", script));
        var run = await ProgramRun.EndAsync(new(program, [.. options, file, .. nodes.Select(node => node.Address)]));
        Assert.True(run is { Code: 0, Output: "done" }, $"{run}");
        Assert.Empty(nodes.SelectMany(node => node.Refused.Counts));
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

/// <summary>Skipped, with the reason, unless NODE_PATH names folders with these npm packages.</summary>
public sealed class NodeFactAttribute : TierFactAttribute
{
    public NodeFactAttribute(params string[] packages) : base(2)
    {
        var folders = (Environment.GetEnvironmentVariable("NODE_PATH") ?? "").Split(Path.PathSeparator);
        Packages = packages;
        var missing = packages.Where(name => !folders.Any(one => File.Exists(Path.Combine(one, name, "package.json"))));
        Skip = missing.Any() ? $"NODE_PATH lacks the npm packages {string.Join(", ", missing)}." : null;
    }

    public string[] Packages { get; }
}

/// <summary>Skipped, with the reason, unless KV_PYTHON names a Python, which must have these modules.</summary>
public sealed class PythonFactAttribute : TierFactAttribute
{
    public PythonFactAttribute(params string[] modules) : base(2)
    {
        Modules = modules;
        Skip = File.Exists(Program) ? null : $"KV_PYTHON does not name a Python with {string.Join(", ", modules)}.";
    }

    public static string Program => Environment.GetEnvironmentVariable("KV_PYTHON") ?? "";

    public string[] Modules { get; }
}
