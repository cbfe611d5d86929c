using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Prompt;

/// <summary>Scripts for the prompt, as people write and save them. docs/cli.md, Scripts.</summary>
public class ScriptTests
{
    [Theory]
    [InlineData("#!/usr/bin/env kv\n  # it's \\a \"comment {\nSET k v", "v")]
    [InlineData("SET k v # it's a comment", "v")]
    [InlineData("SET k {\"a\": \"#\"} EX 60 #", "{\"a\": \"#\"}")]
    [InlineData("SET k # # the value is the first one", "#")]
    [InlineData("SET k #", "#")]
    [InlineData("SET k #fff", "#fff")]
    [InlineData("SET k C#", "C#")]
    [InlineData("SET k 'a # b'", "a # b")]
    [InlineData("SET k # EX 60\nSET k v IFEQ #", "v")]
    [InlineData("SET k \"a\\tb\"", "a\tb")]
    [InlineData(@"SET k 'CORP\rita'", @"CORP\rita")]
    [InlineData(@"SET k C:\\temp\ 2", @"C:\temp 2")]
    [InlineData("SET k \"['a','b']\"", "['a','b']")]
    [InlineData(@"SET k it\'s", "it's")]
    public async Task A_comment_is_skipped_and_an_argument_is_not(string script, string value) =>
        Assert.Equal((0, value, ""), await RunAsync(Encoding.UTF8.GetBytes(script)));

    [Theory]
    [InlineData("SET k Bug #5", "'#5' is one argument too many")]
    [InlineData("MSET k v # note", "The # may be a comment or an argument of MSET.")]
    [InlineData(@"SET k C:\new", "'single quotes'; if you mean the escape, in \"double quotes\"")]
    [InlineData(@"SET k CORP\u0041b", @"\u0041 in word 3"), InlineData(@"DEL k\rita", @"\r in word 2")]
    [InlineData(@"SET k \\server # a share", @"\\ in word 3")]
    [InlineData("SET k ['a','b']", "quotes inside word 3"), InlineData("SET k a=\"b c\"", "quotes inside word 3")]
    [InlineData("SET k 'it''s' # SQL", "quotes inside word 3"), InlineData("MSET k \"a\"b", "quotes inside word 3")]
    public async Task What_is_probably_not_meant_is_refused(string line, string said)
    {
        var run = await RunAsync(Encoding.UTF8.GetBytes($"SET k old\n{line}"));
        Assert.Equal((1, "old"), (run.Code, run.Value));
        Assert.StartsWith("Line 2: ", run.Errors, StringComparison.Ordinal);
        Assert.Contains(said, Assert.Single(run.Errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-16le", "\uFEFF")]
    [InlineData("utf-16be", "\uFEFF")]
    [InlineData("utf-8", "\uFEFF")]
    public async Task A_script_may_be_UTF_16(string encoding, string mark)
    {
        const string Text = "ü\u0a0a\u010a😀"; // in UTF-16, two of them contain the byte of a line end
        var script = Encoding.GetEncoding(encoding).GetBytes($"{mark}# one\r\n{mark}SET k {Text}\r\n");
        Assert.Equal((0, Text, ""), await RunAsync(script));
    }

    [Theory]
    [InlineData("utf-16le"), InlineData("utf-16be")]
    public async Task UTF_16_without_a_byte_order_mark_is_not_executed(string encoding)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.RawInput = Encoding.GetEncoding(encoding).GetBytes("SET k v\r\nSET l w");
        Assert.Equal(1, await terminal.RunAsync());
        Assert.StartsWith("Line 1 of standard input was not executed: it has zero bytes", $"{terminal.Error}");
        Assert.Empty(cluster.Entries);
    }

    [Fact]
    public async Task Only_a_command_that_is_not_Unicode_is_rejected()
    {
        var utf16 = Encoding.Unicode;
        var run = await RunAsync(
            [.. utf16.GetBytes("\uFEFFSET k a\nSET k "), 0x3D, 0xD8, .. utf16.GetBytes("\nAPPEND k b")]);
        Assert.Equal((1, "ab"), (run.Code, run.Value));
        Assert.Matches("^Line 2 of standard input was not executed: it is not valid in the encoding .*$", run.Errors);
        Assert.Equal((0, "v", ""), await RunAsync(Encoding.Latin1.GetBytes("# für\nSET k v")));
    }

    private static async Task<(int Code, string Value, string Errors)> RunAsync(byte[] script)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.RawInput = script;
        var code = await terminal.RunAsync();
        var value = (await cluster.RunAsync("get", "k", "--raw")).Bytes;
        return (code, Encoding.UTF8.GetString(value), terminal.Error.ToString());
    }
}
