using Microsoft.Extensions.Time.Testing;
using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Scripting;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Tests;

/// <summary>Whatever a script is, it ends with a reply or a refusal.</summary>
public sealed class InterpreterTests
{
    [Fact]
    public void A_damaged_script_is_run_or_refused()
    {
        var compiled = 0;
        foreach (var seed in Fuzz.Seeds(500))
        {
            var script = ScriptGrammar.Script(ScriptGrammar.Damaged(seed));
            var thrown = Record.Exception(() => Run(script, ScriptLimits.Quick));
            Assert.True(thrown is null or CommandException, $"Seed {seed}: {thrown}");
            if (thrown is null) compiled++;
        }
        Assert.InRange(compiled, 50, int.MaxValue);
    }

    /// <summary>The parser reads such a chain in a loop, but its tree is as deep as the chain is long.</summary>
    [Theory]
    [InlineData("local a = 1 return a", "+a")]
    [InlineData("local a return a", " or a")]
    [InlineData("return _G", "._G")]
    [InlineData("local function f() return f end f", "()")]
    public void A_deep_tree_does_not_overflow_a_small_stack(string start, string link)
    {
        var (script, thrown) = (start + Times(20_000, link), (Exception?)null);
        var thread = new Thread(() => thrown = Record.Exception(() => Run(script, ScriptLimits.Full)), 256 * 1024);
        thread.Start();
        thread.Join();
        Assert.Contains("nested its calls too deeply", thrown?.Message);
    }

    [Fact]
    public void The_memory_for_compiling_is_bounded_and_suffices_for_the_longest_script()
    {
        var names = string.Join(',', Enumerable.Range(0, 190).Select(i => $"v{i}"));
        var nested = $"_ = {Times(90, "function() return ")}{names}{Times(90, " end")} ";
        var error = Assert.Throws<CommandException>(() => Run($"local {names} {Times(40, nested)}", ScriptLimits.Full));
        Assert.Contains("too complex", error.Message);
        var lines = (RedisLimits.ScriptBytes / 6) - 10;
        Assert.Equal(lines, Run($"local a = 0 {Times(lines, "a=a+1 ")} return a", ScriptLimits.Full).Number);
    }

    private static string Times(int count, string text) => string.Concat(Enumerable.Repeat(text, count));

    private static RespReply Run(string script, ScriptLimits limits) =>
        new ScriptRun(new IdleHost(), new(limits, new FakeTimeProvider()))
            .Run(Script.Compile(LuaValue.BytesOf(script), ""), [[1]], [[2]]);

    private sealed class IdleHost : IScriptHost
    {
        public RespReply Call(byte[][] command, bool isResp3) => RespReply.Ok;

        public Random NewRandom() => new(1);
    }
}
