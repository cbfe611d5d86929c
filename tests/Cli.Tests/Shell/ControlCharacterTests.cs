using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Shell;

/// <summary>No key or value can send a control sequence to a terminal.</summary>
public class ControlCharacterTests
{
    private static readonly string Controls =
        "\\" + string.Concat(Enumerable.Range(0x7F, 33).Select(code => (char)code));

    [Theory]
    [InlineData("export")]
    [InlineData("get json --json")]
    [InlineData("mget json --json")]
    [InlineData("take json --json")]
    [InlineData("getdel json --json")]
    public async Task JSON_has_the_same_value_on_a_terminal_and_the_same_bytes_in_a_pipe(string line)
    {
        var (piped, shown) = (await RunAsync(line, isTerminal: false), await RunAsync(line, isTerminal: true));
        Assert.Contains(Controls, piped, StringComparison.Ordinal);
        Assert.DoesNotContain(shown, c => char.IsControl(c) && c != '\n');
        Assert.Equal(Lines(piped), Lines(shown), JsonElement.DeepEquals);

        static JsonElement[] Lines(string text) => [.. text.TrimEnd().Split('\n').Select(l => JsonElement.Parse(l))];
    }

    [Fact]
    public async Task Keys_that_look_the_same_differ_on_a_terminal()
    {
        await using var cluster = await ApiCluster.StartAsync();
        string[] keys = ["a b", "a b ", "a b\u200b", "a\u00a0b"];
        foreach (var key in keys) await cluster.SetAsync(key, Value.FromText(""));
        var terminal = cluster.Terminal();
        terminal.IsTerminal = true;
        await terminal.RunAsync("keys");
        Assert.Equal("a b\na b\\u0020\na b\\u200b\na\\u00a0b\n", terminal.Out.ToString());
        Assert.Equal(string.Join('\n', keys) + "\n", (await cluster.RunAsync("keys")).Out.ToString());
    }

    private static async Task<string> RunAsync(string line, bool isTerminal)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync($"k{Controls}", Value.FromText($"\u001b{Controls}"));
        await cluster.SetAsync("json", new(Encoding.UTF8.GetBytes($"[\"\\{Controls}\"]"), Value.Json));
        var terminal = cluster.Terminal();
        terminal.IsTerminal = isTerminal;
        Assert.Equal(0, await terminal.RunAsync(line.Split(' ')));
        return terminal.Out + Encoding.UTF8.GetString(terminal.Bytes);
    }
}
