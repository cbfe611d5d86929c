using Microsoft.Extensions.Time.Testing;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Redis.Tests;

/// <summary>Generated scripts and commands, sent to the port and to a real Redis. KV_FUZZ asks for more.</summary>
public sealed class ComparisonTests : RespTest
{
    private const int ScriptsAtATime = 20;
    private const int ShownDifferences = 30;

    private static readonly string[] StoredData =
        ["GET a", "LRANGE b 0 -1", "HGETALL c", "ZRANGE d 0 -1 WITHSCORES", "DEL a b c d"];

    /// <summary>
    /// k: a key; n: a small number; v: a value; p: a pattern; s and r: a score and a bound; o, e and z: options of SET,
    /// EXPIRE and ZADD.
    /// </summary>
    private static readonly string[] Shapes =
    [
        "GET k", "SET k v", "SET k v o", "SET k v o o", "GETDEL k", "DEL k k", "DELEX k IFEQ v", "APPEND k v", "INCR k",
        "DECRBY k n", "GETRANGE k n n", "SETRANGE k n v", "MGET k k", "MSET k v k v", "TYPE k", "PERSIST k",
        "EXPIREAT k 4102444800 e", "EXPIREAT k 4102444900 e", "EXPIRETIME k", "HSET k v v", "HDEL k v v", "HGETALL k",
        "HINCRBY k v n", "HSCAN k 0 MATCH p", "RPUSH k v v v", "LPUSH k v", "LPOP k n", "RPOP k", "LRANGE k n n",
        "LTRIM k n n", "LREM k n v", "LSET k n v", "LINDEX k n", "LINSERT k AFTER v v",
        "MSETNX k v k v", "RENAME k k", "RENAMENX k k", "COPY k k", "COPY k k REPLACE", "EXISTS k k", "LPOS k v RANK n",
        "LMOVE k k LEFT RIGHT", "RPOPLPUSH k k", "LMPOP 2 k k LEFT COUNT n", "SADD k v v", "SREM k v", "SCARD k",
        "SMOVE k k v", "SMISMEMBER k v v", "SINTERSTORE k k k", "SUNIONSTORE k k k", "SDIFFSTORE k k k",
        "SINTERCARD 2 k k", "ZADD k s v s v", "ZADD k z z s v", "ZINCRBY k s v", "ZREM k v", "ZRANK k v",
        "ZRANGE k n n WITHSCORES", "ZREVRANGE k n n", "ZRANGE k r r BYSCORE REV LIMIT n n", "ZCOUNT k r r",
        "ZREMRANGEBYSCORE k r r", "ZREMRANGEBYRANK k n n", "ZRANGESTORE k k n n", "ZPOPMIN k", "ZPOPMAX k n",
        "ZUNIONSTORE k 2 k k WEIGHTS n n", "ZINTER 2 k k AGGREGATE MAX WITHSCORES", "ZDIFF 2 k k WITHSCORES",
        "EVAL 'return {redis.pcall(\"rpush\",KEYS[1],ARGV[1]..1/3),redis.pcall(\"incr\",KEYS[2])}' 2 k k v",
    ];

    /// <summary>d: a database.</summary>
    private static readonly string[] Controls =
    [
        "MULTI", "EXEC", "EXEC", "MULTI; EXEC", "MULTI; INCR k; EXEC", "DISCARD", "WATCH k", "WATCH k", "WATCH k k",
        "UNWATCH", "UNWATCH; SELECT d", "SET a v; GET a; DEL a", "RPUSH b v; LPOP b",
    ];

    /// <summary>Two connections at different nodes take turns, each with a pipeline.</summary>
    [ProgramFact("redis-server")]
    public async Task Commands_of_two_connections_get_the_replies_of_Redis()
    {
        using var redis = new RealRedis();
        using RespClient first = await redis.ConnectAsync(), second = await redis.ConnectAsync();
        var nodes = await StartTwoAsync();
        Twin[] twins = [new(first, await ConnectAsync(nodes[0])), new(second, await ConnectAsync(nodes[1]))];
        foreach (var seed in Fuzz.Seeds(200, inputs: 100))
        {
            var (random, history) = (new Random(seed), new List<string> { $"Seed {seed}:" });
            foreach (var twin in twins) await twin.ResetAsync(seed % 2, protocol: random.Next(2, 4));
            for (var turn = 0; turn < 16; turn++)
                await twins[turn % 2].CompareAsync(
                    [.. Enumerable.Range(0, random.Next(1, seed % 3 == 0 ? 30 : 6)).SelectMany(_ => Commands(random))],
                    history);
        }
    }

    [ProgramFact("redis-server")]
    public async Task Scripts_answer_and_store_what_they_do_on_Redis()
    {
        using var redis = new RealRedis();
        using var real = await redis.ConnectAsync();
        var own = await ConnectAsync(await StartAsync(time: new FakeTimeProvider()));
        var (differences, scripts, failed) = (new List<string>(), 0, 0);
        foreach (var seeds in Fuzz.Seeds(3000).Chunk(ScriptsAtATime))
        {
            var bodies = Array.ConvertAll(seeds, ScriptGrammar.Body);
            var (expected, actual) = (await RunAsync(real, bodies), await RunAsync(own, bodies));
            foreach (var (i, seed) in seeds.Index())
                if (expected[i] != actual[i])
                    differences.Add($"Seed {seed}:\n{bodies[i]}\nRedis: {expected[i]}\nhere:  {actual[i]}");
            (scripts, failed) = (scripts + seeds.Length, failed + expected.Count(reply => reply.StartsWith('-')));
            await own.AskAsync("SCRIPT FLUSH");
        }
        Assert.True(differences.Count == 0, $"{differences.Count} of {scripts} differ. The shortest:\n"
            + string.Join("\n", differences.OrderBy(one => one.Length).Take(ShownDifferences)));
        Assert.InRange(failed, 1, scripts / 10); // the others run to their end
    }

    private static IEnumerable<string> Commands(Random random)
    {
        return One(random.Next(3) == 0 ? Controls : Shapes).Split("; ")
            .Select(shape => string.Join(' ', shape.Split(' ').Select(Fill)));

        string One(params string[] choices) => choices[random.Next(choices.Length)];
        string Fill(string word) => word switch
        {
            "k" => One("a", "b", "c"),
            "d" => One("0", "1", "99"),
            "n" => $"{random.Next(-4, 5)}",
            "v" => One("1", "x", "xy", "''", "\"\\xff\""),
            "p" => "'" + string.Concat(Enumerable.Range(0, 3).Select(_ => One("*", "x", "?", "[^1]", "\\y"))) + "'",
            "o" => One("NX", "XX", "GET", "KEEPTTL", "EXAT 4102444850", "IFEQ x", "IFNE x"),
            "s" => One("1", "-2.5", "0.1", "1e17", "inf"),
            "r" => One("1", "(1", "-inf", "+inf", "(0.1"),
            "z" => One("NX", "XX", "GT", "LT", "CH", "INCR"),
            "e" => One("NX", "XX", "GT", "LT", ""),
            _ => word,
        };
    }

    /// <returns>For each script, its reply and what it has stored.</returns>
    private static async Task<List<string>> RunAsync(RespClient client, string[] bodies)
    {
        await client.SendAsync(string.Concat(bodies.Select(body =>
            RespClient.Frame("EVAL", ScriptGrammar.Script(body), "4", "a", "b", "c", "d", "a\0\xff 12", "2", "3")
            + string.Concat(Reads(body).Select(line => line + "\r\n")))));
        var replies = new List<string>();
        foreach (var body in bodies) replies.Add(await client.ReadAsync(1 + Reads(body).Length));
        return replies;

        static string[] Reads(string body) => body.Contains("KEYS") ? StoredData : [];
    }

    /// <summary>A connection to Redis and one to the port, which get the same commands.</summary>
    private sealed class Twin(RespClient real, RespClient own)
    {
        private const string Unknown = "NOSUCHCOMMAND";

        private string _selected = "";
        private bool _isInMulti;

        public async Task ResetAsync(int database, int protocol)
        {
            (_selected, _isInMulti) = ($"SELECT {database}", false);
            foreach (var one in new[] { real, own })
                await one.AskAsync("RESET", "FLUSHALL", _selected, $"HELLO {protocol}");
        }

        public async Task CompareAsync(string[] lines, List<string> history)
        {
            var forRedis = Array.ConvertAll(lines, ForRedis);
            var (expected, actual) = (await real.AskAsync(forRedis), await own.AskAsync(lines));
            history.Add(string.Join("; ", lines));
            foreach (var (line, one, other) in forRedis.Zip(expected.Split(" | "), actual.Split(" | ")))
                if (line == Unknown) Assert.StartsWith("-ERR SELECT in MULTI", other);
                else if (one != other)
                    Assert.Fail($"{string.Join('\n', history)}\n{line}: Redis answers {one}, and the port {other}");
        }

        /// <summary>A switch of the database must abort a transaction, as an unknown command does.</summary>
        private string ForRedis(string line)
        {
            _isInMulti = line == "MULTI" || (_isInMulti && line is not ("EXEC" or "DISCARD"));
            if (line is not ("SELECT 0" or "SELECT 1") || line == _selected) return line;
            return _isInMulti ? Unknown : _selected = line;
        }
    }
}
