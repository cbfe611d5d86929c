using System.Diagnostics;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>What holds when the node refuses commands, and what a single command or client may cost.</summary>
/// <remarks>docs/redis.md, Commands and Limits.</remarks>
[Tier(2)]
public sealed class PressureTests : RespTest
{
    private static readonly string Large = new('x', 100_000);

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData("EXEC", "-ERR EXEC without MULTI")]
    [InlineData("SET other v", "-EXECABORT")]
    public async Task No_part_of_a_transaction_is_applied_if_the_node_has_no_room_for_another(
        string refused, string next)
    {
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        Assert.Equal("+OK | +QUEUED", await client.AskAsync("MULTI", "SET k v"));
        node.Admission.Take(Limits.MaxRequestBytes);
        var reply = await WhileTimePassesAsync(_time, client.AskAsync(refused));
        node.Admission.Return(Limits.MaxRequestBytes);
        Assert.StartsWith("-TRYAGAIN", reply);
        Assert.Matches($@"^{next}.* \| \+OK$", await client.AskAsync("EXEC", "SET k v NX"));
    }

    [Fact]
    public async Task A_transaction_begins_even_if_there_is_no_room_for_half_of_its_first_word()
    {
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        node.Admission.Take(Limits.MaxRequestBytes);
        await client.SendAsync("*1\r\n$5\r\nMU");
        await Poll.UntilAsync("it is kept", () => node.Admission.Bytes == Limits.MaxRequestBytes + 2);
        node.Admission.Return(Limits.MaxRequestBytes);
        Assert.Equal("+OK | +QUEUED", await client.AskAsync("LTI", "SET k v"));
    }

    [Theory]
    [InlineData("SETRANGE k 1000 x", ":1001")]
    [InlineData("SUNIONSTORE k s", ":2")]
    [InlineData("SCARD s", ":2")]
    public async Task A_command_without_memory_for_its_working_copy_changes_nothing(string command, string reply)
    {
        var node = await StartAsync(time: _time);
        var (client, drafts) = (await ConnectAsync(node), node.Admission.Drafts);
        await client.AskAsync("SADD s a b");
        drafts.Take(drafts.Limit);
        Assert.StartsWith("-TRYAGAIN", await WhileTimePassesAsync(_time, client.AskAsync(command)));
        drafts.Return(drafts.Limit);
        Assert.Equal($":0 | {reply}", await client.AskAsync("EXISTS k", command));
    }

    [Fact]
    public async Task An_unfinished_inline_command_that_does_not_fit_is_skipped_and_aborts_its_transaction()
    {
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        await client.AskAsync("MULTI");
        await Poll.UntilAsync("the reply is sent", () => node.Admission.Bytes == 0);
        await client.SendAsync($"SET k {Large[..1000]}");
        await Poll.UntilAsync("it is charged", () => node.Admission.Bytes >= 1000);
        node.Admission.Take(Limits.MaxRequestBytes);
        await client.SendAsync("x");
        await Poll.UntilAsync("it is dropped", () => node.Admission.Bytes == Limits.MaxRequestBytes);
        node.Admission.Return(Limits.MaxRequestBytes);
        Assert.Matches(@"^-TRYAGAIN.* \| -EXECABORT.* \| :0$", await client.AskAsync("*1", "EXEC", "EXISTS k"));
    }

    [Fact]
    public async Task Large_replies_of_an_ordered_pipeline_all_arrive_although_they_exceed_the_share_of_a_client()
    {
        (Limits.MaxBatchAnswerBytes, Limits.MaxRequestBytes) = (1024 * 1024, 4 * 1024 * 1024);
        var client = await ConnectAsync(await StartAsync(time: _time));
        string[] keys = [.. Enumerable.Range(0, 60).Select(i => $"k{i}")];
        await client.AskAsync([.. keys.Select(key => $"SETRANGE {key} {Large.Length} x")]);
        await client.SendAsync(string.Concat(keys.Select(key => $"GETDEL {key}\r\n")));
        foreach (var _ in keys) Assert.StartsWith($"${Large.Length + 1} ", await client.ReadAsync());
        Assert.Equal(":0", await client.AskAsync("DBSIZE"));
    }

    [Theory]
    [InlineData("SET refused v", "-ERR an earlier change")]
    [InlineData("SET unknown v", "-ERR an earlier change")]
    [InlineData("SET full v", "-ERR an earlier change")]
    [InlineData("UPD missing v", ":")]
    public async Task Wait_reports_once_that_a_change_was_not_stored(string command, string reply)
    {
        var store = new HookedStore
        {
            Change = async (key, _, apply) => key switch
            {
                "refused" => new Outcome.NotApplied(""),
                "unknown" => new Outcome.Unknown(""),
                "full" => new Outcome.InsufficientStorage(""),
                _ => await apply(),
            },
        };
        var client = await ConnectAsync(await StartAsync(store));
        Assert.Matches(
            $@"^-[^|]* \| \+OK \| {reply}[^|]* \| :\d$",
            await client.AskAsync(command, "SET k v", "WAIT 0 0", "WAIT 0 0"));
    }

    [Fact]
    public async Task Wait_reports_a_change_that_was_not_admitted()
    {
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        Assert.StartsWith("-TRYAGAIN", await WithRoomAsync(node, 0, () => client.AskAsync("SET k v")));
        Assert.StartsWith("-ERR an earlier change", await client.AskAsync("WAIT 0 0"));
    }

    [Theory]
    [InlineData("HSCAN h 0 MATCH", 1)]
    [InlineData("SCAN 0 COUNT 100 MATCH", 1)]
    [InlineData("KEYS", 1)]
    [InlineData("CONFIG GET", 100)]
    public async Task The_patterns_of_a_command_have_a_budget(string command, int patterns)
    {
        var client = await ConnectAsync();
        await client.AskAsync(
            [$"HSET h {Large[..10_000]} v", .. Enumerable.Range(0, 10).Select(i => $"SET {i}{Large[..1000]} v")]);
        var costly = Enumerable.Repeat($"*[{new string('0', 2000)}]", patterns);
        await client.SendAsync(RespClient.Frame([.. command.Split(' '), .. costly]));
        Assert.StartsWith("-ERR the pattern takes too many steps", await client.ReadAsync());
        Assert.StartsWith("*", await client.AskAsync($"{command} *x[a-z]y"));
    }

    [Fact]
    public async Task Deleting_many_fields_costs_about_as_much_as_setting_them()
    {
        var client = await ConnectAsync(await StartAsync(time: _time));
        string[] fields = [.. Enumerable.Range(0, 90_000).Select(i => $"{i}")];
        // Other work on the machine spoils some turns; a quadratic cost would spoil all.
        await Poll.UntilAsync("a turn in which deleting takes at most ten times as long", async () =>
        {
            await client.AskAsync("DEL h");
            var watch = Stopwatch.StartNew();
            await client.SendAsync(RespClient.Frame(["HSET", "h", .. fields.SelectMany(f => new[] { f, "" })]));
            Assert.Equal(":90000", await client.ReadAsync());
            var setting = watch.Elapsed;
            await client.SendAsync(RespClient.Frame(["HDEL", "h", "1", "none", .. fields[1..^1]]));
            Assert.Equal(":89998", await client.ReadAsync());
            return watch.Elapsed - setting < 10 * setting;
        });
        Assert.Equal("*2 $1 0 $5 89999", await client.AskAsync("HKEYS h"));
    }

    [Theory]
    [InlineData("SET", "GETEX k EX 100")]
    [InlineData("SET", "GETDEL k")]
    [InlineData("SET", "GETSET k v")]
    [InlineData("SET", "SET k v GET")]
    [InlineData("RPUSH", "LPOP k")]
    [InlineData("RPUSH", "RPOP k 2")]
    public async Task A_change_whose_reply_does_not_fit_is_not_made(string write, string command)
    {
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        await client.SendAsync(RespClient.Frame(write, "k", Large));
        await client.ReadAsync();
        Assert.StartsWith("-TRYAGAIN", await WithRoomAsync(node, 10_000, () => client.AskAsync(command)));
        Assert.Equal(":-1", await client.AskAsync("TTL k"));
        Assert.EndsWith(Large, await client.AskAsync(command));
    }

    [Theory]
    [InlineData("GETDEL", ":0")]
    [InlineData("GET", ":1")]
    public async Task Large_replies_of_a_full_window_stay_within_the_share_of_a_client_and_all_arrive(
        string command, string left)
    {
        (Limits.MaxBatchAnswerBytes, Limits.MaxRequestBytes) = (1024 * 1024, 4 * 1024 * 1024);
        OrdersByKey = true;
        var (begun, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        var store = new HookedStore();
        var node = await StartAsync(store, _time);
        var client = await ConnectAsync(node);
        string[] keys = [.. Enumerable.Range(0, 100).Select(i => $"k{i}")];
        foreach (var key in keys) await client.AskAsync($"SETRANGE {key} {Large.Length} x", "PING");
        // All begin before one has read its value, and no reply can be sent before the first.
        store.Readable = begun.Task;
        store.Change = async (key, _, apply) =>
        {
            if (key == "first") await released.Task;
            if (key == "last") begun.SetResult();
            return await apply();
        };
        await client.SendAsync(
            "SET first v\r\n" + string.Concat(keys.Select(key => $"{command} {key}\r\n")) + "SET last v\r\n");
        await Poll.UntilAsync("replies pile up", () => node.Admission.Bytes >= Limits.MaxBatchAnswerBytes);
        await (await ConnectAsync(node)).AskAsync("PING");
        var held = node.Admission.Bytes;
        released.SetResult();
        Assert.InRange(held, 0, 2 * Limits.MaxBatchAnswerBytes);
        Assert.Equal("+OK", await client.ReadAsync());
        foreach (var _ in keys) Assert.StartsWith($"${Large.Length + 1} ", await client.ReadAsync());
        Assert.Equal("+OK", await client.ReadAsync());
        foreach (var key in keys) Assert.Equal(left, await client.AskAsync($"EXISTS {key}"));
    }

    [Fact]
    public async Task Subscriptions_stay_as_they_were_if_their_confirmations_do_not_fit()
    {
        const string channel = " __Booksleeve_MasterChanged";
        var node = await StartAsync(time: _time);
        var client = await ConnectAsync(node);
        var many = string.Concat(Enumerable.Repeat(channel, 100));
        Assert.StartsWith("-TRYAGAIN", await WithRoomAsync(node, 10_000, () => client.AskAsync("SUBSCRIBE" + many)));
        Assert.Equal("+PONG", await client.AskAsync("PING"));
        await client.AskAsync("SUBSCRIBE" + channel);
        Assert.StartsWith("-TRYAGAIN", await WithRoomAsync(node, 10_000, () => client.AskAsync("UNSUBSCRIBE" + many)));
        Assert.Equal("*2 $4 pong $0", await client.AskAsync("PING"));
    }

    /// <param name="bytes">What is left of the node's memory meanwhile. With none, time passes.</param>
    private async Task<string> WithRoomAsync(RespNode node, long bytes, Func<Task<string>> ask)
    {
        await Poll.UntilAsync("earlier replies are sent", () => node.Admission.Bytes == 0);
        node.Admission.Take(Limits.MaxRequestBytes - bytes);
        var reply = await (bytes == 0 ? WhileTimePassesAsync(_time, ask()) : ask());
        node.Admission.Return(Limits.MaxRequestBytes - bytes);
        return reply;
    }
}
