using System.Text.Json;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Diagnosis;

/// <summary>docs/cli.md: 'verify' shows what was found, and its exit code says whether something is left.</summary>
public sealed class VerificationTests
{
    private static readonly DateTimeOffset Began = new(2030, 1, 2, 3, 4, 5, TimeSpan.Zero);

    private static readonly VerificationStatus Clean =
        new(Began, Began.AddSeconds(2.5), 1, 12_345, 0, 0, [], null);

    [Fact]
    public async Task Without_differences_one_line_says_so()
    {
        var (code, terminal, rate) = await RunAsync(Clean, "--rate", "3");
        Assert.Equal((0, 3L << 20), (code, rate));
        Assert.Equal("12,345 keys compared on all replicas in 2.5 s: no differences.\n", $"{terminal.Out}");
    }

    [Fact]
    public async Task A_difference_that_was_repaired_names_the_key_and_the_node()
    {
        var found = Clean with { Different = 1, Repaired = 1, Found = [new("a\u001b", ["C"])] };
        var (code, terminal, _) = await RunAsync(found);
        Assert.Equal(0, code);
        Assert.Equal(
            """
            'a\u001b' had a wrong entry on C.
            12,345 keys compared on all replicas in 2.5 s: 1 differed, 1 repaired.
            Check the memory and disks of the nodes that had a wrong entry.

            """,
            $"{terminal.Out}");
    }

    [Theory]
    [InlineData(1, null, 7)]
    [InlineData(1, "B does not answer: all replicas are needed", 7)]
    [InlineData(0, "B does not answer: all replicas are needed", 3)]
    public async Task What_is_left_is_an_error(int different, string? problem, int expected)
    {
        var found = Enumerable.Repeat(new KeyDifference("k", []), different).ToArray();
        var result = Clean with { Different = different, Found = found, Problem = problem };
        var (code, terminal, _) = await RunAsync(result);
        Assert.Equal(expected, code);
        if (different > 0) Assert.Contains("no majority holds the same entry", $"{terminal.Out}");
        if (problem is not null) Assert.Contains($"not complete: {problem}.", $"{terminal.Out}");
    }

    [Fact]
    public async Task With_json_the_whole_result_is_one_object()
    {
        var (_, terminal, _) = await RunAsync(Clean with { Different = 1, Found = [new("k", ["C"])] }, "--json");
        var line = Assert.Single($"{terminal.Out}".TrimEnd().Split('\n'));
        using var json = JsonDocument.Parse(line);
        Assert.Equal(12_345, json.RootElement.GetProperty("keys").GetInt64());
        Assert.Equal("C", json.RootElement.GetProperty("found")[0].GetProperty("nodes")[0].GetString());
    }

    private static async Task<(int Code, FakeTerminal Terminal, long Rate)> RunAsync(
        VerificationStatus result, params string[] options)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var asked = 0L;
        cluster.Verify = rate =>
        {
            asked = rate;
            return result;
        };
        var terminal = cluster.Terminal();
        return (await terminal.RunAsync(["verify", .. options]), terminal, asked);
    }
}
