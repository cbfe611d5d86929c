using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Redis.Commands;

namespace OrleansKv.Redis.Tests;

/// <summary>The tokens of HTTP on the Redis port; the secret of each token is its name.</summary>
public sealed class AuthTests : RespTest
{
    private readonly FakeTimeProvider _time = new();
    private readonly MemorySystem _system = new();

    public AuthTests() =>
        _system.Add(("reader", Role.Read, []), ("app", Role.Write, ["app/"]), ("admin", Role.Admin, []));

    [Fact]
    public async Task Without_a_token_no_command_runs()
    {
        var client = await ConnectAsync(await SecuredAsync());
        foreach (var command in CommandTable.All.Values.Where(one => one.Name is not ("auth" or "quit" or "reset")))
            Assert.StartsWith("-NOAUTH", await client.AskAsync(
                command.Name + string.Concat(Enumerable.Repeat(" 1", Math.Abs(command.Arity) - 1))));
        await client.SendAsync("*1\r\n$20000\r\n");
        Assert.Equal("-ERR Protocol error: unauthenticated bulk length | closed", await client.ReadAsync(2));
    }

    [Fact]
    public async Task A_reader_cannot_push_the_scripts_of_others_out_of_the_cache()
    {
        var client = await ConnectAsync(await SecuredAsync());
        var digest = (await client.AskAsync("AUTH app", "SCRIPT LOAD return(-1)"))[^40..];
        var loads = Enumerable.Range(0, Wire.RedisLimits.Scripts).Select(i => $"SCRIPT LOAD return({i})");
        var last = (await client.AskAsync(["AUTH reader", .. loads]))[^40..];
        Assert.Equal("*2 :1 :1", await client.AskAsync($"SCRIPT EXISTS {digest} {last}"));
    }

    [Theory]
    [InlineData("AUTH admin", "+OK")]
    [InlineData("AUTH default admin", "+OK")]
    [InlineData("AUTH admin admin", "+OK")]
    [InlineData("HELLO 3 AUTH default admin", "+OK")]
    [InlineData("AUTH reader admin", "-NOAUTH")]
    [InlineData("AUTH wrong", "-NOAUTH")]
    [InlineData("HELLO 3 AUTH default wrong", "-NOAUTH")]
    public async Task The_password_is_a_token_and_holds_for_what_is_sent_with_it(string login, string reply)
    {
        var client = await ConnectAsync(await SecuredAsync());
        Assert.StartsWith(reply, (await client.AskAsync(login, "SET k v")).Split(" | ")[1]);
        Assert.Equal("+RESET | -NOAUTH Authentication required.", await client.AskAsync("RESET", "GET k"));
    }

    [Theory]
    [InlineData("reader", "GET k", true)]
    [InlineData("reader", "SET k v", false)]
    [InlineData("reader", "GETEX k PERSIST", false)]
    [InlineData("app", "MSET app/a v app/b v", true)]
    [InlineData("app", "MSET app/a v k v", false)]
    [InlineData("app", "MGET app/a k", false)]
    [InlineData("app", "EVALSHA 00 1 k v", false)]
    [InlineData("app", "SCAN 0 MATCH app/*", true)]
    [InlineData("app", "SCAN 0", false)]
    [InlineData("app", "KEYS app?*", false)]
    [InlineData("app", "DBSIZE", false)]
    [InlineData("app", "SUBSCRIBE __keyspace@0__:k", false)]
    [InlineData("app", "SUBSCRIBE __keyevent@0__:set", false)]
    [InlineData("app", "PSUBSCRIBE *", false)]
    [InlineData("app", "FLUSHDB", false)]
    [InlineData("app", "RENAME app/a k", false)]
    [InlineData("app", "WATCH k", false)]
    [InlineData("app", "SUBSCRIBE app/news", true)]
    [InlineData("app", "SUBSCRIBE +switch-master", true)]
    [InlineData("app", "SUBSCRIBE news", false)]
    [InlineData("app", "PSUBSCRIBE app*", false)]
    [InlineData("app", "PUBLISH news x", false)]
    [InlineData("app", "PUBSUB NUMSUB news", false)]
    [InlineData("app", "EVAL \"redis.call('publish', 'news', 1)\" 0", false)]
    [InlineData("reader", "SCRIPT FLUSH", false)]
    [InlineData("app", "SCRIPT FLUSH", true)]
    [InlineData("reader", "PUBLISH news x", false)]
    [InlineData("reader", "EVAL \"return redis.call('get', KEYS[1])\" 1 k", true)]
    [InlineData("reader", "EVAL \"return redis.call('set', KEYS[1], 1)\" 1 k", false)]
    public async Task Roles_and_prefixes_hold(string token, string command, bool isAllowed)
    {
        var client = await ConnectAsync(await SecuredAsync());
        await client.AskAsync($"AUTH {token}");
        Assert.Matches(isAllowed ? "^[+$*]" : "^-NOPERM", await client.AskAsync(command));
        if (!isAllowed) Assert.Equal("+OK | :0", await client.AskAsync("AUTH admin", "DBSIZE"));
    }

    [Fact]
    public async Task A_token_with_prefixes_reaches_no_other_database_and_no_other_channel()
    {
        var node = await SecuredAsync();
        var (client, admin) = (await ConnectAsync(node), await ConnectAsync(node));
        Assert.Matches(@"^\+OK \| \+OK \| -NOPERM", await client.AskAsync("AUTH app", "SELECT 1", "GET app/a"));
        await client.AskAsync("PSUBSCRIBE +*");
        Assert.Equal("+OK | :0", await admin.AskAsync("AUTH admin", "PUBLISH +secret x"));
    }

    /// <remarks>Other databases than 0 are flushed key by key, which the engine allows to any writer.</remarks>
    [Fact]
    public async Task A_writer_flushes_no_database()
    {
        _system.Add(("writer", Role.Write, []));
        var client = await ConnectAsync(await SecuredAsync());
        await client.AskAsync("AUTH writer", "SELECT 1", "SET k v");
        foreach (var command in new[] { "flushdb", "flushall" })
            Assert.Equal(
                $"-NOPERM User writer has no permissions to run the '{command}' command | :1",
                await client.AskAsync(command, "EXISTS k"));
    }

    [Fact]
    public async Task A_command_with_a_forbidden_key_is_not_queued()
    {
        var client = await ConnectAsync(await SecuredAsync());
        await client.AskAsync("AUTH app", "MULTI", "SET app/a v");
        Assert.StartsWith("-NOPERM", await client.AskAsync("SET k v"));
        Assert.StartsWith("-EXECABORT", await client.AskAsync("EXEC"));
    }

    [Fact]
    public async Task Reports_name_only_the_databases_and_channels_that_the_token_may_read()
    {
        var node = await SecuredAsync();
        var admin = await ConnectAsync(node);
        await admin.AskAsync("AUTH admin", "SELECT 1", "SET k v");
        Assert.Contains("db1:", await admin.AskAsync("INFO keyspace"));
        await admin.AskAsync("SUBSCRIBE app/news", "SUBSCRIBE secret");

        var client = await ConnectAsync(node);
        Assert.Equal("+OK | *1 $8 app/news", await client.AskAsync("AUTH app", "PUBSUB CHANNELS"));
        Assert.DoesNotContain("db1:", await client.AskAsync("INFO keyspace"));
    }

    [Fact]
    public async Task Notifications_end_when_their_token_is_created_again_for_other_keys()
    {
        var subscriber = await ConnectAsync(await SecuredAsync());
        Watch.Tell(new(WatchKind.Ready, "t"));
        Assert.EndsWith(":1", await subscriber.AskAsync("AUTH reader", "SUBSCRIBE __keyspace@0__:k"));
        await _system.CompareAndSetAsync(TokenTable.Name, new TokenTable([]).ToValue()!, 1, default);
        _system.Add(("reader", Role.Read, ["app/"]));
        _time.Advance(TokenCache.MaxAge + TimeSpan.FromSeconds(1));
        Watch.Tell(new(WatchKind.Put, "t", Key.From("k")));
        Assert.Equal(RespClient.Closed, await subscriber.ReadAsync());
    }

    [Fact]
    public async Task A_flush_is_in_the_audit_log()
    {
        var node = await SecuredAsync();
        await (await ConnectAsync(node)).AskAsync("AUTH admin", "FLUSHALL");
        Assert.Equal(["Requested by token admin at 127.0.0.1: flushall on the Redis port"], node.Log.Audit);
    }

    [Fact]
    public async Task A_revoked_token_ends_for_open_connections_and_subscribers()
    {
        var node = await SecuredAsync();
        var (client, subscriber) = (await ConnectAsync(node), await ConnectAsync(node));
        Watch.Tell(new(WatchKind.Ready, "t"));
        var listener = await ConnectAsync(node);
        await listener.AskAsync("AUTH reader", "SUBSCRIBE news");
        await client.AskAsync("AUTH reader");
        await subscriber.AskAsync("AUTH reader", "SUBSCRIBE __keyspace@0__:k");
        await _system.CompareAndSetAsync(TokenTable.Name, new TokenTable([]).ToValue()!, 1, default);
        _time.Advance(TokenCache.MaxAge + TimeSpan.FromSeconds(1));
        Watch.Tell(new(WatchKind.Put, "t", Key.From("k")));
        Assert.StartsWith("-NOAUTH", await client.AskAsync("GET k"));
        Assert.Equal(RespClient.Closed, await subscriber.ReadAsync());
        var hub = node.App.Services.GetRequiredService<ChannelHub>();
        Assert.Equal(0, await hub.PublishAsync(new("news", TopicKind.Channel), []));
        Assert.Equal(RespClient.Closed, await listener.ReadAsync());
    }

    private Task<RespNode> SecuredAsync() => StartAsync(time: _time, system: _system);
}
