using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>What is committed together: runs of a pipeline, MULTI, and commands on several keys.</summary>
/// <remarks>docs/redis.md, Transactions and Pipelines.</remarks>
public sealed class TransactionTests : RespTest
{
    private readonly FakeTimeProvider _time = new();
    private readonly MemoryStore _store;
    private readonly List<TransactionPlan> _plans = [];

    public TransactionTests() => _store = new(_time) { BeforeTransaction = plan => Noted(plan, null) };

    [Theory]
    [InlineData("FLUSHDB", "*1 +PONG")]
    [InlineData("SET k 1,FLUSHDB", "*-1"), InlineData("FLUSHDB,SET k 1,DEL k", "*-1")]
    public async Task A_flush_by_another_client_does_not_change_an_absent_key(string others, string expected)
    {
        var node = await StartAsync();
        var watcher = await ConnectAsync(node);
        await watcher.AskAsync("SET k 1", "DEL k", "WATCH k", "MULTI", "PING");
        await (await ConnectAsync(node)).AskAsync(others.Split(','));
        Assert.Equal(expected, await watcher.AskAsync("EXEC"));
    }

    [Theory]
    [InlineData("PING", "slow")]
    [InlineData("CLIENT ORDER KEY", "slow b")]
    public async Task A_command_waits_for_the_one_before_it_unless_the_connection_says_otherwise(
        string setting, string begunMeanwhile)
    {
        var (begun, released) = (new List<string>(), new TaskCompletionSource());
        var store = new HookedStore
        {
            Change = async (key, _, apply) =>
            {
                lock (begun) begun.Add(key);
                if (key == "slow") await released.Task;
                return await apply();
            },
        };
        var node = await StartAsync(store);
        var client = await ConnectAsync(node);
        await client.AskAsync(setting);
        var replies = client.AskAsync("SET slow 1", "SET b 1");
        await Poll.UntilAsync("they have begun", () => begun.Count >= begunMeanwhile.Split(' ').Length);
        await (await ConnectAsync(node)).AskAsync("PING");
        Assert.Equal(begunMeanwhile, string.Join(' ', begun));
        released.SetResult();
        Assert.Equal("+OK | +OK", await replies);
    }

    [Fact]
    public async Task Commands_that_arrive_together_are_one_transaction_and_many_reads_take_no_locks()
    {
        var client = await NewClientAsync();
        Assert.StartsWith(":1 | :2 | -ERR syntax error | $1 2 | +OK | $1 1 | $-1", await client.AskAsync(
            ["INCR a", "INCR a", "SET a 1 2", "GET a", "SET done 1", "GET done", .. Many(8, i => $"GET k{i}")]));
        Assert.Equal([(2, 2), (9, 0)], _plans.Select(plan => (plan.Keys.Count, plan.MayWrite.Count)));
    }

    [Fact]
    public async Task A_run_that_loses_goes_one_by_one_and_so_do_the_next_commands()
    {
        _store.BeforeTransaction = plan => Noted(plan, new Outcome.NotApplied(""));
        var client = await NewClientAsync();
        Assert.Equal(":1 | :1 | :2", await client.AskAsync("INCR a", "INCR b", "INCR a"));
        Assert.Equal(":3 | :2 | :4", await client.AskAsync("INCR a", "INCR b", "INCR a"));
        Assert.Equal(Sharing.Usual, Assert.Single(_plans).Sharing);
    }

    [Fact]
    public async Task A_run_with_an_unknown_outcome_is_not_repeated()
    {
        _store.BeforeTransaction = _ => new Outcome.Unknown("");
        Assert.Matches(
            @"^-UNKNOWN [^|]* \| -TRYAGAIN [^|]* \| -UNKNOWN [^|]* \| \$-1$",
            await (await NewClientAsync()).AskAsync("INCR a", "GET b", "INCR b", "GET a"));
    }

    [Theory]
    [InlineData("MSET a 1 b 2", 2)]
    [InlineData("DEL a b", 2)]
    [InlineData("MGET a b", 0)]
    [InlineData("EXISTS a b a", 0)]
    public async Task A_command_on_several_keys_is_one_transaction(string command, int written)
    {
        await (await NewClientAsync()).AskAsync(command);
        Assert.Equal([(2, written)], _plans.Select(plan => (plan.Keys.Count, plan.MayWrite.Count)));
    }

    [Fact]
    public async Task A_transaction_beyond_the_limits_that_watches_keys_changes_nothing() => Assert.Matches(
        @"\| -EXECABORT .* at most 1,000 keys.* \| :0$", await (await NewClientAsync()).AskAsync(
            ["WATCH k0", "MULTI", .. Many(1001, i => $"SET k{i} v"), "EXEC", "DBSIZE"]));

    [Fact]
    public async Task A_watch_sees_a_change_through_another_node_and_of_an_unknown_key_ends_in_time()
    {
        var (client, other) = (await NewClientAsync(), await NewClientAsync());
        await client.AskAsync("SET k 1", "WATCH k");
        await other.AskAsync("SET k 1");
        Assert.Equal("+OK | +QUEUED | *-1", await client.AskAsync("MULTI", "INCR k", "EXEC"));
        foreach (var (key, reply) in new[] { ("k", "*1 :2"), ("unknown", "*-1") })
        {
            await client.AskAsync($"WATCH {key}");
            _time.Advance(TimeSpan.FromMinutes(5));
            Assert.EndsWith(reply, await client.AskAsync("MULTI", "INCR k", "EXEC"));
        }
    }

    [Fact]
    public async Task A_transaction_whose_watch_has_failed_is_not_carried_out()
    {
        _store.BeforeTransaction = _ => new Outcome.NotApplied("");
        Assert.Matches(
            @"^-TRYAGAIN .* \| -EXECABORT .* \| :0$",
            await (await NewClientAsync()).AskAsync("WATCH k", "MULTI", "SET k v", "EXEC", "EXISTS k"));
    }

    [Fact]
    public async Task A_transaction_whose_watch_was_dropped_for_lack_of_memory_is_not_carried_out()
    {
        var node = await StartAsync(_store, _time);
        var client = await ConnectAsync(node);
        node.Admission.Take(Limits.MaxRequestBytes);
        await client.SendAsync("*2\r\n$5\r\nWATCH\r\n$200\r\n");
        await Poll.UntilAsync("its name is kept", () => node.Admission.Bytes > Limits.MaxRequestBytes);
        await client.SendAsync(new string('k', 199));
        await Poll.UntilAsync("it is dropped", () => node.Admission.Bytes == Limits.MaxRequestBytes);
        node.Admission.Return(Limits.MaxRequestBytes);
        Assert.Matches(
            @"^-TRYAGAIN .* \| -EXECABORT .* WATCH has failed\. \| :0$",
            await client.AskAsync("k", "MULTI", "SET k v", "EXEC", "EXISTS k"));
    }

    [Fact]
    public async Task A_command_or_transaction_that_cannot_be_atomic_changes_nothing()
    {
        var node = await StartAsync(_store, _time);
        var (client, most) = (await ConnectAsync(node), OrleansKv.Limits.LargeTransactionKeys);
        await client.AskAsync(["MULTI", .. Many(most + 1, i => $"SET k{i} v")]);
        Assert.Matches(@"^-EXECABORT .*pipeline\(transaction=False\)", await client.AskAsync("EXEC"));
        await client.AskAsync(["MULTI", .. Many(5, i => $"SETRANGE k{i} {OrleansKv.Limits.ValueBytes - 1} v")]);
        Assert.StartsWith("-EXECABORT", await client.AskAsync("EXEC"));
        foreach (var name in new[] { "MSET", "MGET", "DEL" })
            Assert.StartsWith("-ERR", await client.AskAsync(name + string.Concat(Many(most + 1, i => $" k{i} v"))));
        Assert.Equal(":0", await client.AskAsync("DBSIZE"));
        await client.AskAsync(["MULTI", .. Many(most, i => $"SET k{i} v")]);
        Assert.StartsWith($"*{most} +OK", await client.AskAsync("EXEC"));
        _store.BeforeTransaction = _ => new Outcome.InsufficientStorage("");
        Assert.StartsWith("-OOM", await client.AskAsync("MSET a 1 b 2"));
        Assert.Matches("^-OOM .*one key per command", await client.AskAsync("DEL k0 k1"));
        Assert.Equal(":1", await client.AskAsync("DEL k0"));
        // A pipeline of deletes frees space too, although it cannot share a transaction.
        Assert.Equal(":1 | :1", await client.AskAsync("DEL k1", "DEL k2"));
    }

    [Theory]
    [InlineData("SELECT 2", 0)]
    [InlineData("SELECT 2", OrleansKv.Limits.LargeTransactionKeys)]
    [InlineData("COPY k k DB 2", 0)]
    [InlineData("EVAL \"redis.call('select', 2)\" 0", 0)]
    [InlineData("EVAL \"redis.call('copy', KEYS[1], 'undeclared')\" 1 k", 0)]
    [InlineData("SETRANGE large 2000000 x", 0)]
    public async Task A_command_that_only_Redis_would_carry_out_aborts_its_transaction(string command, int moreKeys) =>
        Assert.Matches(@"\| -EXECABORT [^|]* \| \$4 keep \| :1$", await (await NewClientAsync()).AskAsync(
        [
            "SET k keep", "MULTI", .. Many(moreKeys, i => $"SET k{i} v"), command, "SET k other", "EXEC", "GET k",
            "DBSIZE",
        ]));

    [Theory, InlineData(false), InlineData(true)]
    public async Task Overload_or_contention_does_not_split_a_command_on_many_keys(bool isOverloaded)
    {
        var client = await NewClientAsync();
        var cause = isOverloaded ? Cause.Overloaded : Cause.None;
        _store.BeforeTransaction = _ => new Outcome.NotApplied("") { Cause = cause };
        foreach (var name in new[] { "DEL", "MGET", "MSET" })
            Assert.StartsWith("-TRYAGAIN", await client.AskAsync(name + string.Concat(Many(129, i => $" k{i} v"))));
        Assert.Equal(":0", await client.AskAsync("DBSIZE"));
    }

    [Theory]
    [InlineData("text/html", "APPEND k 2", "text/html"), InlineData("text/html", "SETRANGE k 0 2", "text/html")]
    [InlineData("text/html", "UPD k 2", "text/html"), InlineData(Value.Json, "INCRBYFLOAT k 0.5", Value.Json)]
    [InlineData(Value.Json, "UPD k [2]", Value.Json), InlineData(Value.Json, "APPEND k x", Value.PlainText)]
    public async Task An_edit_keeps_the_expiry_and_a_media_type_that_still_fits(string type, string edit, string after)
    {
        var (client, key) = (await NewClientAsync(), Key.From("k"));
        var expiry = DateTimeOffset.FromUnixTimeSeconds(4_102_444_800);
        await _store.ChangeAsync(
            key, Change.Set(new(1, 1), new("1"u8.ToArray(), type), default, expiry.ToUnixTimeMilliseconds()), default);
        Assert.DoesNotContain("-", await client.AskAsync(edit));
        var found = Assert.IsType<ReadResult.Found>(await _store.GetAsync(key, Consistency.Linearizable, default));
        Assert.Equal((after, expiry), (found.Value.ContentType, found.ExpiresAt));
    }

    [Fact]
    public async Task No_command_follows_a_select_that_was_not_carried_out()
    {
        Limits.MaxRequestsPerSecond = 1;
        var client = await NewClientAsync();
        var replies = "";
        await Poll.UntilAsync(
            "it is limited", async () => (replies = await client.AskAsync("SELECT 2", "SET k other"))[0] == '-');
        Assert.Matches($@"^-TRYAGAIN .* \| {RespClient.Closed}$", replies);
    }

    [Theory]
    [InlineData("SET k 1; GET k; DEL k", "*-1")]
    [InlineData("MULTI; SET k 1; RENAME k other; EXEC", "*-1")]
    [InlineData("EVAL \"redis.call('sadd', KEYS[1], 1) redis.call('spop', KEYS[1])\" 1 k", "*-1")]
    [InlineData("DEL k; SINTERSTORE k a b; LTRIM k 1 0; EXPIRE k 5; GETEX k EX 5", "*0")]
    public async Task A_watch_sees_whether_an_absent_key_has_existed_meanwhile(string commands, string reply)
    {
        var (client, other) = (await NewClientAsync(), await NewClientAsync());
        for (var round = 0; round < 2; round++) // never written, then deleted
        {
            await client.AskAsync("WATCH k");
            await other.AskAsync(commands.Split("; "));
            Assert.Equal($"+OK | {reply} | :0", await client.AskAsync("MULTI", "EXEC", "EXISTS k"));
        }
    }

    [Theory]
    [InlineData("LTRIM k 0 -1", "*-1")]
    [InlineData("EXPIREAT k 4102444800", "*-1")]
    [InlineData("LREM k 0 other", "*0")]
    public async Task A_write_without_an_effect_ends_a_watch_where_it_does_in_Redis(string command, string reply) =>
        Assert.EndsWith(reply, await (await NewClientAsync()).AskAsync(
            "RPUSH k a", "EXPIREAT k 4102444800", "WATCH k", command, "MULTI", "EXEC"));

    private static IEnumerable<string> Many(int count, Func<int, string> one) => Enumerable.Range(0, count).Select(one);

    private async Task<RespClient> NewClientAsync() => await ConnectAsync(await StartAsync(_store, _time));

    private Outcome? Noted(TransactionPlan plan, Outcome? result)
    {
        _plans.Add(plan);
        return result;
    }
}
