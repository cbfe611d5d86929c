using System.Globalization;
using System.Net.Http.Headers;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Redis.Tests;

/// <summary>What commands answer, byte by byte.</summary>
/// <remarks>docs/redis.md, Commands.</remarks>
public sealed class CommandTests : RespTest
{
    private static readonly Dictionary<string, string[][]> Parts = Beside("commands.txt").Split("\n\n").Skip(1)
        .Select(part => part.TrimEnd().Split('\n'))
        .ToDictionary(lines => lines[0][2..], lines => lines[1..].Select(line => line.Split("  =>  ")).ToArray());

    public static TheoryData<string> Names => [.. Parts.Keys];

    /// <summary>The parts that a cluster without transactions can answer.</summary>
    public static TheoryData<string> OfSingleKeys => [.. Parts.Keys.TakeWhile(name => name != "Sets")];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Replies_are_those_of_Redis(string part) => await RunAsync(
        await ConnectAsync(await StartAsync(time: new FakeTimeProvider(), watch: new QuietWatch())), part);

    /// <summary>The store refuses every change that is no compare-and-set, so each command runs its handler.</summary>
    [Theory]
    [MemberData(nameof(OfSingleKeys))]
    public async Task A_handler_does_to_a_draft_what_its_shortcut_does_to_the_store(string part)
    {
        var time = new FakeTimeProvider();
        var store = new HookedStore(new MemoryStore(time))
        {
            Change = (_, change, apply) => change.Condition.Kind is ConditionKind.Always or ConditionKind.Exists
                ? Task.FromResult<Outcome>(new Outcome.WrongType(""))
                : apply(),
        };
        await RunAsync(await ConnectAsync(await StartAsync(store, time, watch: new QuietWatch())), part);
    }

    [Fact]
    public async Task An_expiry_that_only_the_faster_of_two_clocks_is_past_deletes_nothing()
    {
        ClockSpread = 100L * 365 * 24 * 3_600_000;
        var client = await ConnectAsync(await StartAsync());
        Assert.EndsWith(":1", await client.AskAsync("SET k v", "EXPIREAT k 4102444800", "EXISTS k"));
        Assert.EndsWith(":0", await client.AskAsync("EXPIRE k 0", "EXISTS k"));
    }

    [Fact]
    public async Task A_hash_that_outgrows_a_value_only_as_base64_says_so()
    {
        var client = await ConnectAsync();
        await client.SendAsync(RespClient.Frame("HSET", "h", "photo", new('\xff', 790_000)));
        Assert.Matches(
            "^-ERR The hash would be stored as 1053355 bytes of JSON, in which binary data takes a third more",
            await client.ReadAsync());
    }

    [ProgramFact("redis-server")]
    public async Task A_real_server_gives_the_recorded_replies()
    {
        using var redis = new RealRedis();
        using var real = await redis.ConnectAsync();
        foreach (var part in Parts.Keys) await RunAsync(real, part, TimeProvider.System);
    }

    [Fact]
    public async Task The_commands_that_Redis_lacks_work_as_the_page_says() => Assert.Equal(
        "-ERR no such key | +OK | +OK | :0 | :1 | :0",
        await (await ConnectAsync()).AskAsync(
            "UPD k 1", "SET k 2", "UPD k 3", "DELIFEQ k 2", "DELIFEQ k 3", "EXISTS k"));

    [Fact]
    public async Task After_hello_3_replies_have_the_types_of_RESP3()
    {
        var replies = await (await ConnectAsync()).AskAsync(
            "GET k", "HELLO 3", "GET k", "HSET h a 1", "HGETALL h", "LPOP l 1", "INFO cluster", "HELLO 2", "GET k");
        Assert.Matches(
            @"^\$-1 \| %7 .* proto :3 .* \| _ \| :1 \| %1 \$1 a \$1 1 \| _ \| =34 txt:# Cluster cluster_enabled:0"
            + @" \| \*14 .* \| \$-1$", replies);
    }

    [Theory]
    [InlineData("BLPOP l 0", "BLPOP is not supported by OrleansKv: no command blocks")]
    [InlineData("SUBSCRIBE __keyevent@0__:hset", "there are set, del and expired")]
    [InlineData("PUBLISH __keyspace@0__:k set", "choose another name")]
    [InlineData("COPY a b DB 1", "nothing is atomic across databases")]
    [InlineData("CONFIG SET maxmemory 1", "cluster file")]
    [InlineData("CONFIG SET notify-keyspace-events ''", "always g$xKE")]
    [InlineData("CONFIG SET notify-keyspace-events xg", "always g$xKE")]
    [InlineData("CONFIG SET notify-keyspace-events KEAm", "always g$xKE")]
    [InlineData("SET \"\\xff\" v", "The key is not valid UTF-8")]
    [InlineData("SET '' v", "The key is empty")]
    [InlineData("MSET a 1 _/tokens v", "_/")]
    [InlineData("SETRANGE k 1048576 x", "exceeds maximum allowed size")]
    [InlineData("SET k v EXAT 253402300800", "invalid expire time")]
    public async Task What_cannot_be_done_is_refused_in_one_line(string command, string reason) => Assert.Matches(
        $"^-ERR .*{Regex.Escape(reason)}.* \\| :0$", await (await ConnectAsync()).AskAsync(command, "DBSIZE"));

    [Fact]
    public async Task The_flags_of_notifications_are_those_of_the_events_that_come() => Assert.Equal(
        "*2 $22 notify-keyspace-events $5 g$xKE | +OK | +OK | +OK",
        await (await ConnectAsync()).AskAsync(
            "CONFIG GET notify*", "CONFIG SET notify-keyspace-events KEx$g", "CONFIG SET notify-keyspace-events KEA",
            "CONFIG SET notify-keyspace-events Ex"));

    [Fact]
    public async Task A_refused_command_is_counted_by_name_and_logged_once()
    {
        var node = await StartAsync();
        await (await ConnectAsync(node)).AskAsync(
            "XADD s * a 1", "xadd s * a 2", "JSON.GET k", "s3cr3t", "GET", "COMMAND DOCS", "MULTI", "KEYS *", "EXEC",
            "EVAL \"pcall(redis.call, 'get', 'k')\" 0", "SETRANGE k 2000000 x", "SET \"\\xff\" v", "SET _/k v");
        Assert.Equal(
            "(others) 1, EVAL with an undeclared key 1, JSON.GET 1, KEYS in MULTI 1, XADD 2, "
            + "a key beyond its limits 2, a value beyond its limits 1",
            string.Join(", ", node.Refused.Counts.Select(one => $"{one.Key} {one.Value}")));
        Assert.Single(Refusals.Errors, line => line.Contains("refused XADD from 127.0.0.1"));
    }

    [Fact]
    public void A_score_is_read_back_as_it_was_printed()
    {
        foreach (var seed in Fuzz.Seeds(5000, inputs: 1))
        {
            var random = new Random(seed);
            var score = seed % 2 == 0
                ? BitConverter.Int64BitsToDouble(random.NextInt64(0x7ff0_0000_0000_0001))
                : random.Next(-1000, 1000) * Math.Pow(10, random.Next(-12, 28));
            Assert.True(Scores.TryParse(Scores.Format(score), out var read) && read == score, $"{score}");
        }
    }

    [Fact]
    public async Task Both_front_ends_show_the_same_bytes()
    {
        var node = await StartAsync();
        var redis = await ConnectAsync(node);
        using var http = new HttpClient { BaseAddress = node.Http };
        http.DefaultRequestHeaders.Accept.Add(new(Value.Binary));
        await redis.AskAsync("SADD s a \"\\xff\"", "ZADD z inf b 1.5 a", "SELECT 2", "SET k v", "SELECT 0");
        Assert.Equal("""["a","base64:/w=="]""", await http.GetStringAsync("s"));
        Assert.Equal("""{"a":"1.5","b":"inf"}""", await http.GetStringAsync("z"));
        Assert.Equal("v", await http.GetStringAsync("_/apps/redis.db2/k"));
        await redis.AskAsync("SET bytes \"\\x00\\xff\"", "HSET h name \"Zo\\xc3\\xab\" photo \"\\xff\"", "RPUSH l a b");
        Assert.Equal([0, 255], await http.GetByteArrayAsync("bytes"));
        Assert.Equal("""{"name":"Zoë","photo":"base64:/w=="}""", await http.GetStringAsync("h"));
        Assert.Equal("""["a","b"]""", await http.GetStringAsync("l"));

        await http.PutAsync("raw", new ByteArrayContent([255, 0]) { Headers = { ContentType = new(Value.Binary) } });
        Assert.Equal(@"$2 \xff\x00", await redis.AskAsync("GET raw"));
        await http.PutAsync("json", new StringContent("""{"value":{"a":1}}""", new MediaTypeHeaderValue(Value.Json)));
        var listType = new MediaTypeHeaderValue("application/vnd.orleanskv.list+json");
        await http.PutAsync("l", new StringContent("""[ "base64:YQ==", "a" ]""", listType));
        await http.PutAsync("broken", new StringContent("""["a", 1]""", listType));
        Assert.Equal("""$7 {"a":1} | :2""", await redis.AskAsync("GET json", "LREM l 0 a"));
        Assert.Matches(
            @"^-ERR .* not a JSON array of strings.* \| :1$", await redis.AskAsync("RPUSH broken b", "DEL broken"));
    }

    [Fact]
    public async Task A_scan_returns_every_key_once_with_numbers_as_cursors_that_other_nodes_refuse()
    {
        var store = new MemoryStore(TimeProvider.System);
        var client = await ConnectAsync(await StartAsync(store));
        var other = await ConnectAsync(await StartAsync(store));
        string[] keys = [.. Enumerable.Range(10, 25).Select(i => $"a-rather-long-prefix/{i}")];
        await client.AskAsync([.. keys.Append("b").Select(key => $"SET {key} v")]);
        var (cursor, found) = ("0", new List<string>());
        do
        {
            var page = (await client.AskAsync($"SCAN {cursor} MATCH a* COUNT 10")).Split(' ');
            found.AddRange(page.Where(word => word.StartsWith('a')));
            Assert.InRange(long.Parse(cursor = page[2]), 0, 1L << 53);
            if (cursor != "0") Assert.StartsWith("-ERR invalid cursor", await other.AskAsync($"SCAN {cursor}"));
        }
        while (cursor != "0");
        Assert.Equal(keys, found);
    }

    [Fact]
    public async Task A_cursor_stays_valid_after_its_successors_were_used()
    {
        var client = await ConnectAsync();
        await client.AskAsync("MSET a 1 b 1 c 1 d 1");
        List<string> cursors = ["0"];
        for (var i = 0; i < 4; i++) cursors.Add((await client.AskAsync($"SCAN {cursors[i]} COUNT 1")).Split(' ')[2]);
        Assert.EndsWith("*1 $1 b", await client.AskAsync($"SCAN {cursors[1]} COUNT 1"));
    }

    [Theory]
    [InlineData("ZADD", " 1 m{0}", "ZSCAN", "ZREM")]
    [InlineData("HSET", " m{0} 1", "HSCAN", "HDEL")]
    [InlineData("SADD", " m{0}", "SSCAN", "SREM")]
    public async Task Only_a_large_tag_of_the_output_cache_is_scanned_in_pages_at_any_node_while_it_shrinks(
        string add, string member, string scan, string remove)
    {
        var clients = await Task.WhenAll((await StartTwoAsync()).Select(ConnectAsync));
        const string tag = "__MSOCT_news";
        var members = string.Concat(Enumerable.Range(0, 1100).Select(i => string.Format(null, member, i)));
        foreach (var key in new[] { "k", tag }) await clients[0].AskAsync($"{add} {key}{members}");
        Assert.StartsWith("*2 $1 0 ", await clients[0].AskAsync($"{scan} k 0 COUNT 400"));
        var (cursor, removed) = ("0", new List<string>());
        do
        {
            var page = (await clients[removed.Count % 2].AskAsync($"{scan} {tag} {cursor} COUNT 400")).Split(' ');
            var found = string.Join(' ', page.Where(one => one[0] == 'm'));
            removed.Add(await clients[0].AskAsync($"{remove} {tag} {found}"));
            cursor = page[2];
        }
        while (cursor != "0");
        Assert.Equal([":400", ":400", ":300"], removed);
    }

    private static string Beside(string file) => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, file));

    /// <param name="clock">The server's, unless it stands still. A TTL is shorter by the time that has passed.</param>
    private static async Task RunAsync(RespClient client, string part, TimeProvider? clock = null)
    {
        await client.AskAsync("FLUSHALL");
        var start = clock?.GetTimestamp() ?? 0;
        foreach (var row in Parts[part])
        {
            var reply = await client.AskAsync(row[0]);
            if (clock is not null && row[0].Split(' ') is ["TTL", _] && Number(row[1]) is > 0 and var whole)
                Assert.InRange(Number(reply), whole - Math.Ceiling(clock.GetElapsedTime(start).TotalSeconds), whole);
            else Assert.Equal((row[0], row[1]), (row[0], reply));
        }

        static int Number(string reply) => int.Parse(reply[1..], CultureInfo.InvariantCulture);
    }

    /// <summary>Any number of watches that begin and then report nothing.</summary>
    private sealed class QuietWatch : IWatchable
    {
        public ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken)
        {
            var watch = new ScriptedWatch();
            watch.Tell(new(WatchKind.Ready, "t"));
            return watch.WatchAsync(query, cancellationToken);
        }
    }
}
