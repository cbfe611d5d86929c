using System.Diagnostics;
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

    /// <summary>k: a key; n: a small number; v: a value; p: a pattern; o and e: options of SET and of EXPIRE.</summary>
    private static readonly string[] Shapes =
    [
        "GET k", "SET k v", "SET k v o", "SET k v o o", "GETDEL k", "DEL k k", "DELEX k IFEQ v", "APPEND k v", "INCR k",
        "DECRBY k n", "GETRANGE k n n", "SETRANGE k n v", "MGET k k", "MSET k v k v", "TYPE k", "PERSIST k",
        "EXPIREAT k 4102444800 e", "EXPIREAT k 4102444900 e", "EXPIRETIME k", "HSET k v v", "HDEL k v v", "HGETALL k",
        "HINCRBY k v n", "HSCAN k 0 MATCH p", "RPUSH k v v v", "LPUSH k v", "LPOP k n", "RPOP k", "LRANGE k n n",
        "LTRIM k n n", "LREM k n v", "LSET k n v", "LINDEX k n", "LINSERT k AFTER v v",
    ];

    public static TheoryData<string> Names => [.. Parts.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Replies_are_those_of_Redis(string part) => await RunAsync(
        await ConnectAsync(await StartAsync(time: new FakeTimeProvider(), watch: new QuietWatch())), part);

    /// <summary>The store refuses every change that is no compare-and-set, so each command runs its handler.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_handler_does_to_a_draft_what_its_shortcut_does_to_the_store(string part)
    {
        var time = new FakeTimeProvider();
        var store = new HookedStore(new MemoryStore(time))
        {
            Change = (_, change, apply) => change.Condition.Kind is ConditionKind.Always or ConditionKind.Exists
                ? Task.FromResult<WriteResult>(new WriteResult.WrongType(""))
                : apply(),
        };
        await RunAsync(await ConnectAsync(await StartAsync(store, time, watch: new QuietWatch())), part);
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
    public async Task A_real_server_gives_the_recorded_replies_and_the_same_to_random_commands()
    {
        using var folder = new TempFolder();
        var port = FreePorts.Next();
        using var redis = Process.Start(new ProcessStartInfo(
            "redis-server", ["--port", $"{port}", "--bind", "127.0.0.1", "--save", "", "--dir", folder.Path])
        { RedirectStandardOutput = true })!;
        Reaper.Watch(redis.Id);
        try
        {
            while (await redis.StandardOutput.ReadLineAsync().Soon() is { } line && !line.Contains("Ready to accept"))
                continue;
            using var real = await RespClient.ConnectAsync($"127.0.0.1:{port}");
            foreach (var part in Parts.Keys) await RunAsync(real, part);
            await CompareAsync(real, await ConnectAsync());
        }
        finally
        {
            redis.Kill();
            Reaper.Forget(redis.Id);
        }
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
    [InlineData("SADD s a", "SADD is not supported by OrleansKv: use the fields of a hash")]
    [InlineData("EVAL 'return 1' 0", "this script is not supported")]
    [InlineData("SUBSCRIBE news", "subscribe to __keyspace@0__:KEY")]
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
    public async Task No_change_of_a_refused_transaction_is_applied() => Assert.Matches(
        @"^-ERR MULTI is not supported.* \| -ERR not carried out.* \| -EXECABORT .* \| :0 \| \+OK$",
        await (await ConnectAsync()).AskAsync("MULTI", "SET k v", "EXEC", "EXISTS k", "SET k v"));

    [Fact]
    public async Task Both_doors_show_the_same_bytes()
    {
        var node = await StartAsync();
        var redis = await ConnectAsync(node);
        using var http = new HttpClient { BaseAddress = node.Http };
        http.DefaultRequestHeaders.Accept.Add(new(Value.Binary));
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

    private static string Beside(string file) => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, file));

    private static async Task RunAsync(RespClient client, string part)
    {
        await client.AskAsync("FLUSHALL");
        foreach (var row in Parts[part]) Assert.Equal((row[0], row[1]), (row[0], await client.AskAsync(row[0])));
    }

    /// <summary>All commands of a seed are sent together: the order within each key is tested as well.</summary>
    private static async Task CompareAsync(RespClient real, RespClient own)
    {
        foreach (var seed in Fuzz.Seeds(60, inputs: 100))
        {
            var random = new Random(seed);
            string One(params string[] choices) => choices[random.Next(choices.Length)];
            string Fill(string word) => word switch
            {
                "k" => One("a", "b", "c"),
                "n" => $"{random.Next(-4, 5)}",
                "v" => One("1", "x", "xy", "''", "\"\\xff\""),
                "p" => "'" + string.Concat(Enumerable.Range(0, 3).Select(_ => One("*", "x", "?", "[^1]", "\\y"))) + "'",
                "o" => One("NX", "XX", "GET", "KEEPTTL", "EXAT 4102444850", "IFEQ x", "IFNE x"),
                "e" => One("NX", "XX", "GT", "LT", ""),
                _ => word,
            };
            string[] lines = ["FLUSHALL", .. Enumerable.Range(0, 100)
                .Select(_ => string.Join(' ', One(Shapes).Split(' ').Select(Fill)))];
            var (expected, actual) = (await real.AskAsync(lines), await own.AskAsync(lines));
            foreach (var (line, one, other) in lines.Zip(expected.Split(" | "), actual.Split(" | ")))
                Assert.True(one == other, $"Seed {seed}, {line}: Redis answers {one}, and the port {other}");
        }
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

/// <summary>Skipped, with the reason, where a program is missing.</summary>
public sealed class ProgramFactAttribute : FactAttribute
{
    /// <summary>The recorded replies are those of this version.</summary>
    private static readonly Version Recorded = new(8, 8);

    public ProgramFactAttribute(string program)
    {
        Program = program;
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
                .Any(folder => File.Exists(Path.Combine(folder, program))))
            Skip = $"{program} is not installed.";
        else if (program == "redis-server" && !VersionText().Contains($"v={Recorded}.", StringComparison.Ordinal))
            Skip = $"redis-server is not version {Recorded}.";
    }

    public string Program { get; }

    private string VersionText()
    {
        using var run = Process.Start(new ProcessStartInfo(Program, "--version") { RedirectStandardOutput = true })!;
        return run.StandardOutput.ReadToEnd();
    }
}
