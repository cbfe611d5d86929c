using Microsoft.Extensions.Time.Testing;
using OrleansKv.Cli.Diagnosis;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Diagnosis;

/// <summary>What 'kv doctor' finds in the keys of an Orleans application.</summary>
public class ApplicationDiagnosisTests
{
    private readonly SortedDictionary<string, string> _keys = new(StringComparer.Ordinal);

    private ExaminedKeys Keys => new("shop", (query, _) => _keys.Where(key => query.Includes(key.Key))
        .Select(key => new KeyEntry(key.Key, 1, Value.FromText(key.Value), null)).ToArray().ToAsyncEnumerable());

    [Fact]
    public async Task A_stop_counts_as_unfinished_once_its_lease_is_gone_and_equal_warnings_are_one_finding()
    {
        _keys["cluster/blue/leases/a"] = "(stopping)";
        _keys["cluster/~notices/losses/a"] = """{"Silo":"a","Problem":"Open.","Lease":"cluster/blue/leases/a"}""";
        _keys["cluster/~notices/losses/b"] = """{"Silo":"b","Problem":"Killed.","Lease":"cluster/blue/leases/b"}""";
        _keys["cluster/~notices/other"] = "no JSON";
        foreach (var silo in "ac")
            _keys[$"cluster/~notices/warnings/{silo}/x"] = $$"""{"Silo":"{{silo}}","Problem":"Memory."}""";
        var findings = await SiloChecks.FindAsync(Keys);
        Assert.Equal(
            ["The silo b of shop: Killed.", "2 silos of shop: Memory."], findings.Select(each => each.Problem));
        Assert.EndsWith("kv del --application shop 'cluster/~notices/losses/b'", findings[0].Advice);
    }

    [Fact]
    public async Task A_stored_report_can_neither_redraw_the_screen_nor_add_to_the_command_that_dismisses_it()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Report = """{"Silo":"a","Problem":"\u001b[2J\nerror: forged","Advice":"\u001b[H"}""";
        await cluster.RunAsync("set", "cluster/~notices/losses/it's\t", Report, "--application", "shop");
        var terminal = cluster.Terminal();
        await terminal.RunAsync("doctor");
        var said = $"{terminal.Out}";
        Assert.Contains(@"shop 'cluster/~notices/losses/it'\''s'$'\u0009'''", said, StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', said);
        Assert.DoesNotContain("\nerror: forged", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_queue_is_unread_if_its_checkpoint_is_missing_or_stands_still_behind_its_head()
    {
        string[] checkpoints = ["""{"next":1,"read":10}""", """{"next":4}""", """{"next":1,"read":3}"""];
        foreach (var (queue, text) in checkpoints.Index()) _keys[$"streams/events/checkpoints/{queue}"] = text;
        for (var queue = 0; queue < 4; queue++) _keys[$"_sequences/streams/events/events/{queue}/"] = "9";
        var time = new FakeTimeProvider();
        var checks = new StreamChecks(Keys, time);
        Assert.Empty(await checks.FindAsync(default));
        _keys["streams/events/checkpoints/2"] = """{"next":1,"read":5}""";
        var finding = checks.FindUnreadAsync(default);
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(
            "No silo reads queue 1, 3 of the stream provider events of shop. Entries that are waiting: 15.",
            Assert.Single(await finding).Problem);
    }
}
