using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>What a node measures, and that the alerts and the dashboard agree with it.</summary>
[Collection(SiloCollection.Name)]
public sealed partial class MetricsTests(SiloCluster cluster) : SiloTest(cluster)
{
    private static readonly string Rules = Path.Combine(Repository.Root, "deploy", "prometheus", "alerts.yml");

    [Fact]
    public async Task The_alerts_and_the_board_use_only_what_a_scrape_has()
    {
        var scrape = await ScrapeAsync("k");
        var names = Sample().Matches(scrape).Select(line => line.Groups[1].Value).ToHashSet();
        var board = JsonDocument.Parse(
            await File.ReadAllTextAsync(Path.Combine(Repository.Root, "deploy", "grafana", "orleanskv.json")));
        var expressions = board.RootElement.GetProperty("panels").EnumerateArray()
            .Where(panel => panel.TryGetProperty("targets", out _))
            .SelectMany(panel => panel.GetProperty("targets").EnumerateArray())
            .Select(target => target.GetProperty("expr").GetString()!)
            .Concat(File.ReadLines(Rules).Where(line => line.Contains("expr:", StringComparison.Ordinal)))
            .Where(expression => !expression.Contains("orleanskv_stream_", StringComparison.Ordinal)) // of silos
            .ToArray();
        Assert.True(expressions.Length > 30);
        var used = expressions.SelectMany(expression => Name().Matches(Braces().Replace(expression, "")))
            .Select(name => name.Value).Distinct().ToArray();
        Assert.True(used.Length > 20);
        Assert.Empty(used.Except(names));
    }

    [Fact]
    public async Task An_operation_that_two_nodes_carry_out_is_counted_once_and_its_key_is_nowhere()
    {
        var (a, b) = (Cluster.Nodes[0], Cluster.Nodes[1]);
        await using var first = await MeasuredNode.StartAsync(a);
        await using var owner = await MeasuredNode.StartAsync(b); // in one process, a scrape has the sums of both
        var key = Cluster.NewKey(b.Id);
        await UseAsync(a, key);
        var scrape = await first.ScrapeAsync();
        Assert.Equal(1, Count(scrape, "put", "committed"));
        Assert.Equal(1, Count(scrape, "put", "refused"));
        Assert.Equal(2, Count(scrape, "get", "found"));
        Assert.DoesNotContain(key, scrape);
    }

    [PromtoolFact]
    public async Task Promtool_accepts_a_scrape_and_the_rules_and_their_tests_pass()
    {
        var advice = await Promtool.RunAsync(await ScrapeAsync("k"), "check", "metrics");
        Assert.DoesNotContain("orleanskv", advice);
        Assert.Contains("SUCCESS", await Promtool.RunAsync("", "check", "rules", Rules));
        var tests = Path.ChangeExtension(Rules, ".test.yml");
        Assert.Contains("SUCCESS", await Promtool.RunAsync("", "test", "rules", tests));
    }

    private async Task<string> ScrapeAsync(params string[] keys)
    {
        await using var node = await MeasuredNode.StartAsync(Cluster.Nodes[0]);
        foreach (var key in keys) await UseAsync(Cluster.Nodes[0], key);
        return await node.ScrapeAsync();
    }

    private static async Task UseAsync(SiloNode node, string name)
    {
        var (key, ids) = (Key.From(name), node.Host.Ids);
        var value = new Value("1"u8.ToArray(), Value.Json);
        await node.Store.ChangeAsync(key, Change.Set(ids.Next(), value), default);
        await node.Store.ChangeAsync(key, Change.Set(ids.Next(), value, Condition.At(99)), default);
        await node.Store.GetAsync(key, Consistency.Linearizable, default);
        await Poll.UntilAsync("it is stored here", () => node.Host.Replica.Store.Read(key)?.Entry?.Value is not null);
        await node.Store.GetAsync(key, Consistency.Local, default);
    }

    private static double Count(string scrape, string kind, string outcome) => double.Parse(
        Regex.Match(
            scrape,
            $"^orleanskv_operation_duration_seconds_count{{db_operation_name=\"{kind}\",orleanskv_outcome=\"{outcome}\""
            + @".*\} (\S+)", RegexOptions.Multiline).Groups[1].Value,
        CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^([a-z]\w*)(\{| )", RegexOptions.Multiline)]
    private static partial Regex Sample();

    /// <summary>Labels, and what is grouped by.</summary>
    [GeneratedRegex(@"\{[^}]*\}|by \([^)]*\)")]
    private static partial Regex Braces();

    [GeneratedRegex(@"\b(orleanskv|orleans|dotnet|http|kestrel)_\w+")]
    private static partial Regex Name();
}
