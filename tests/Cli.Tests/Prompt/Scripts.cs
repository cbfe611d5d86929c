using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Prompt;

/// <summary>Scripts for the prompt, as people write and save them. docs/cli.md, Scripts.</summary>
public class Scripts
{
    private const string Removed = "Warning: Line 1: The quotes inside word 3 are removed, which leaves ";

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
    [InlineData("SET k old\nSET k Bug #5", 1, "old", "Line 2: '#5' is one argument too many")]
    [InlineData("MSET k v # note", 0, "v", "Warning: Line 1: # is read as an argument of MSET.")]
    [InlineData("# x\nSET k [1,\n2]\nSET k CORP\\rita", 0, "CORP\rita", @"Warning: Line 4: \r in word 3")]
    [InlineData(@"SET k CORP\u0041b", 0, "CORPAb", @"Warning: Line 1: \u0041 in word 3")]
    [InlineData(@"SET k \\server # a share", 0, @"\server", @"Warning: Line 1: \\ in word 3")]
    [InlineData("SET k ['a','b']", 0, "[a,b]", Removed + "[a,b] (")]
    [InlineData("SET k a=\"b c\"", 0, "a=b c", Removed + "a=b c (")]
    [InlineData("SET k 'it''s' # SQL", 0, "its", Removed + "its (")]
    [InlineData("MSET k \"a\"b", 0, "ab", Removed + "ab (")]
    public async Task What_is_probably_not_meant_is_reported(string script, int code, string value, string said)
    {
        var run = await RunAsync(Encoding.UTF8.GetBytes(script));
        Assert.Equal((code, value), (run.Code, run.Value));
        Assert.StartsWith(said, Assert.Single(run.Errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-16le", "\uFEFF")]
    [InlineData("utf-16be", "\uFEFF")]
    [InlineData("utf-16le", "")]
    [InlineData("utf-16be", "")]
    [InlineData("utf-8", "\uFEFF")]
    public async Task A_script_may_be_UTF_16(string encoding, string mark)
    {
        const string Text = "ü\u0a0a\u010a😀"; // in UTF-16, two of them contain the byte of a line end
        var script = Encoding.GetEncoding(encoding).GetBytes($"{mark}# one\r\n{mark}SET k {Text}\r\n");
        Assert.Equal((0, Text, ""), await RunAsync(script));
    }

    [Fact]
    public async Task Only_a_command_that_is_not_Unicode_is_rejected()
    {
        var utf16 = Encoding.Unicode;
        Assert.Equal(
            (1, "ab", "Line 2 of standard input was not executed: it is not valid UTF-16.\n"),
            await RunAsync([.. utf16.GetBytes("SET k a\nSET k "), 0x3D, 0xD8, .. utf16.GetBytes("\nAPPEND k b")]));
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
