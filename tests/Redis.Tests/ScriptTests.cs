using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>What a script cannot do. What it can is in commands.txt.</summary>
/// <remarks>docs/redis.md, Scripts. Time stands still, so only steps and memory stop a script.</remarks>
public sealed class ScriptTests : RespTest
{
    private const string Steps = "took more than 20,000,000 steps";
    private const string Memory = "allocated more than 64 MiB";
    private const string Depth = "nested its calls too deeply";

    private readonly FakeTimeProvider _time = new();

    [Theory, Tier(2)]
    [InlineData("while true do xpcall(function() while true do end end, function() end) end", Steps)]
    [InlineData("string.find(('a'):rep(100), ('a*'):rep(20) .. 'b')", Steps)]
    [InlineData("table.insert({}, -2^31, 1)", Steps)]
    [InlineData("local s = 'x' while true do s = s .. s .. s .. s end", Memory)]
    [InlineData("local t = {} while true do t = {t} end", Memory)]
    [InlineData("local s = ('x'):rep(1e5) return s:gsub('.', s)", Steps)]
    [InlineData("local s = ('x'):rep(1e5) return s:gsub('.', function() return s end)", Memory)]
    [InlineData("local s, t = ('x'):rep(1e6), {} for i = 1, 1000 do t[i] = s end return table.concat(t)", Memory)]
    [InlineData("local t = {('x'):rep(1e5)} for i = 1, 50 do t = {t, t} end return cjson.encode(t)", Memory)]
    [InlineData("local t = {} t[1], t[2] = t, t return t", Memory)]
    [InlineData("local function f() return ('x'):rep(2e6) == f() end f()", Memory)]
    [InlineData("local f for i = 1, 99 do local g, s = f, ('x'):rep(1e6) f = function() return g, s end end", Memory)]
    [InlineData("local s = ('x'):rep(1e5) while true do redis.call('publish', 'c', s) end", Memory)]
    [InlineData("local function f(...) return f(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, ...) end f()", "")]
    [InlineData("::again:: goto again", Steps)]
    [InlineData("local function f() return f() end f()", Steps)]
    [InlineData("xpcall(error, error)", Steps)]
    public Task No_script_escapes_its_budget(string rest, string why) =>
        A_script_that_is_stopped_changes_nothing(rest, why);

    [Theory]
    [InlineData("while true do end", Steps)]
    [InlineData("pcall(string.rep, 'xx', 2^31 - 1)", Memory)]
    [InlineData("local function f() return 1 + f() end f()", Depth)]
    [InlineData("local function f() pcall(f) end f()", Depth)]
    [InlineData("return setmetatable({}, {__index = function(t, k) return t[k] .. '' end}).x", Depth)]
    [InlineData("tostring(setmetatable({}, {__tostring = tostring}))", Depth)]
    [InlineData("local function f() table.sort({1, 2}, f) end f()", Depth)]
    [InlineData("local function f() ('x'):gsub('.', f) end f()", Depth)]
    [InlineData("string.find(('a'):rep(1e6), ('a?'):rep(1e6))", Depth)]
    [InlineData("pcall(function() return cmsgpack end)", "cmsgpack in a script is not supported")]
    [InlineData("pcall(cjson.encode_sparse_array, true)", "cjson.encode_sparse_array in a script is not supported")]
    [InlineData("return {big_number = '1'}", "big_number in a script is not supported")]
    [InlineData("redis.pcall('get', 'other')", "'other', which it did not declare")]
    [InlineData("redis.pcall('get', '')", "empty")]
    [InlineData("redis.pcall('xadd', KEYS[1], '*', 'a', 1)", "XADD is not supported")]
    [InlineData("redis.pcall('keys', '*')", "KEYS in a script is not supported")]
    public async Task A_script_that_is_stopped_changes_nothing(string rest, string why)
    {
        var node = await StartAsync(time: _time);
        var (client, subscriber) = (await ConnectAsync(node), await ConnectAsync(node));
        await subscriber.AskAsync("SUBSCRIBE c");
        await client.AskAsync("RPUSH k a");
        var reply = await EvalAsync(client, $"redis.call('rpush', KEYS[1], 'b') redis.call('publish', 'c', 1) {rest}");
        Assert.Matches($"^-ERR .*{why}", reply);
        Assert.Equal(":1 | :1", await client.AskAsync("LLEN k", "PUBLISH c 2"));
        Assert.EndsWith("$1 2", await subscriber.ReadAsync());
    }

    [Theory, Tier(2)]
    [InlineData("local s = '' for i = 1, 3000 do s = s .. '0123456789' end return #s", 30_000)]
    [InlineData("local s = '' for i = 1, 300 do s = s .. ('x'):rep(3000) end return #s", 900_000)]
    [InlineData("local t for i = 1, 4e5 do t = {i, {i}} end return t[1]", 400_000)]
    [InlineData("local s, t = ('x'):rep(1e6), {} for i = 1, 99 do t[i] = s local u = s .. i end return #t", 99)]
    public async Task Garbage_does_not_count_as_memory(string script, int result) =>
        Assert.Equal($":{result}", await EvalAsync(null, script));

    [Fact]
    public async Task A_declared_name_is_judged_as_a_key_only_when_it_is_used()
    {
        var client = await ConnectAsync(await StartAsync(time: _time));
        const string script = "redis.call('incr', KEYS[2]) redis.pcall('get', KEYS[ARGV[1] + 0]) return #KEYS[3]";
        foreach (var (used, reply) in new[] { ("1", "^-ERR "), ("3", "^-ERR "), ("2", "^:2000$") })
        {
            await client.SendAsync(RespClient.Frame("EVAL", script, "3", "", "k", new('x', 2000), used));
            Assert.Matches(reply, await client.ReadAsync());
        }
        Assert.Equal("$1 1", await client.AskAsync("GET k"));
    }

    [Fact]
    public async Task Each_start_of_a_node_has_its_own_run_id()
    {
        var ids = new HashSet<string>();
        foreach (var node in await StartTwoAsync())
            for (var connection = 0; connection < 2; connection++)
                ids.Add(Regex.Match(
                    await (await ConnectAsync(node)).AskAsync("INFO server"), @"run_id:[0-9a-f]{40}\b").Value);
        Assert.Equal(2, ids.Count);
    }

    [Fact]
    public async Task A_script_is_stopped_when_its_time_is_up()
    {
        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(10);
        Assert.StartsWith("-ERR the script ran for more than 800 ms", await EvalAsync(null, "while true do end"));
    }

    [Fact]
    public async Task A_long_script_among_other_commands_is_applied_once_and_in_order()
    {
        const string eval = "EVAL \"local n = redis.call('incr', KEYS[1]) for i = 1, 1e6 do end return n\" 1 k";
        Assert.Equal(
            ":1 | :2 | :3 | +OK | +QUEUED | +QUEUED | *2 :4 :5",
            await (await ConnectAsync(await StartAsync(time: _time))).AskAsync(
                "INCR k", eval, "INCR k", "MULTI", "INCR k", eval, "EXEC"));
    }

    [Theory]
    [InlineData("io")]
    [InlineData("os")]
    [InlineData("debug")]
    [InlineData("require")]
    [InlineData("package")]
    [InlineData("load")]
    [InlineData("loadstring")]
    [InlineData("loadfile")]
    [InlineData("dofile")]
    [InlineData("print")]
    [InlineData("string.dump()")]
    public async Task Nothing_outside_can_be_named(string name) =>
        Assert.StartsWith("-ERR ", await EvalAsync(null, $"return {name}"));

    [Fact]
    public async Task A_script_leaves_nothing_for_the_next()
    {
        var client = await ConnectAsync(await StartAsync(time: _time));
        Assert.Equal(":1", await EvalAsync(client,
            "rawset(_G, 'left', 1) redis.call, string.len, cjson.encode, table.concat, math.floor = nil"
            + " getmetatable('').__index = nil setmetatable(_G, nil) return 1"));
        Assert.Equal("*4 $-1 :1 $1 1 +PONG", await EvalAsync(client,
            "return {rawget(_G, 'left') or false, ('a'):len(), cjson.encode(math.floor(1)), redis.call('ping')}"));
    }

    [Theory]
    [InlineData("return (")]
    [InlineData("goto nowhere")]
    [InlineData("goto inside local a ::inside:: return function() return a end")]
    [InlineData("\eLuaR")]
    public async Task What_is_no_Lua_is_refused(string text) =>
        Assert.StartsWith("-ERR Error compiling script", await EvalAsync(null, text));

    [Fact]
    public async Task A_script_that_is_nested_too_deeply_to_compile_is_refused() => Assert.StartsWith(
        "-ERR Error compiling script",
        await EvalAsync(null, $"return {new string('(', 5000)}1{new string(')', 5000)}"));

    [Theory]
    [InlineData("local n = 0 for i = 1, 5 do if i == 2 then goto on end local k = i n = n + k ::on:: end return n", 13)]
    [InlineData("local n = 0 ::top:: n = n + 1 while n < 4 do goto top end return n", 4)]
    [InlineData(";; while true do break error() end return table.unpack({7})", 7)]
    [InlineData("function string.twice(s) return s .. s end return #('ab'):twice()", 4)]
    [InlineData("local function f(n) return n == 0 and 0 or 1 + f(n - 1) end return f(990)", 990)]
    [InlineData("local t = {} for i = 1, 1e4 do t[i] = i end while t[1] do table.remove(t, 1) end return #t", 0)]
    public async Task What_release_0_4_accepted_still_runs(string script, int result) =>
        Assert.Equal($":{result}", await EvalAsync(null, script));

    private async Task<string> EvalAsync(RespClient? client, string script)
    {
        client ??= await ConnectAsync(await StartAsync(time: _time));
        await client.SendAsync(RespClient.Frame("EVAL", script, "1", "k"));
        return await client.ReadAsync();
    }
}
