using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Backups, listings and counts of a cluster of 'kv up' while its nodes change.</summary>
[Collection(WholeMachineCollection.Name)]
public sealed class MovingBackupTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly OwnCluster _cluster = new();

    private string Backup => Path.Combine(_cluster.Home, "backup");

    public Task InitializeAsync() => _cluster.OkAsync($"up --detach --ports {_cluster.BasePort}");

    public async Task DisposeAsync()
    {
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    /// <summary>B stays throughout, and its pages are not retried.</summary>
    [LongFact]
    public async Task No_page_fails_and_every_backup_is_one_instant_while_nodes_come_and_go()
    {
        await using var writers = await DependentWriters.StartAsync(_cluster.Home, _cluster.Nodes("B"));
        foreach (var words in new[] { "add D E", "remove A C", "add F G --instead-of D E" })
        {
            var change = _cluster.OkAsync($"node {words}");
            var done = await Task.WhenAll(
                RepeatAsync(change, () => BackUpAsync(writers, "--force")),
                RepeatAsync(change, () => ReadAsync("count=true")),
                RepeatAsync(change, () => ReadAsync("values=true&reverse=true&limit=400")),
                RepeatAsync(change, async () =>
                    (await _cluster['B'].Client.GetAsync("/_/keys?prefix=a/&values=true")).MustBe(200)));
            output.WriteLine($"{words}: {done[0]} backups, {done.Skip(1).Sum()} listings");
        }
    }

    /// <summary>The node that makes the cut always has one of the snapshots.</summary>
    [LongFact]
    public async Task A_backup_begins_again_when_the_node_that_serves_it_is_removed()
    {
        await using var writers = await DependentWriters.StartAsync(_cluster.Home, _cluster.Nodes("BC"));
        var backup = BackUpAsync(writers, "--rate 50");
        await Poll.UntilAsync("the backup has begun", () => File.Exists($"{Backup}.kv-part"));
        await _cluster.OkAsync("node remove A");
        await backup;
    }

    /// <returns>How often it ran.</returns>
    private static async Task<int> RepeatAsync(Task until, Func<Task> step)
    {
        var steps = 0;
        for (; steps == 0 || !until.IsCompleted; steps++) await step();
        await until;
        return steps;
    }

    private async Task BackUpAsync(DependentWriters writers, string options)
    {
        var before = writers.Acknowledged;
        var said = await _cluster.RunAsync($"backup {Backup} {options}");
        Assert.True(said.Code == 0, $"{said}");
        var (header, values) = await DependentWriters.ReadAsync(Backup);
        Assert.True(header.IsSnapshot, $"{said}");
        DependentWriters.AssertOneInstant(values, before);
    }

    private async Task ReadAsync(string query)
    {
        var count = 0;
        for (var cursor = ""; cursor is not null;)
        {
            var answer = await _cluster['B'].Client.GetAsync($"/_/keys?prefix=m/&{query}&cursor={cursor}");
            var page = answer.MustBe(200).Json();
            (count, cursor) = (count + page.GetProperty("count").GetInt32(), page.GetProperty("cursor").GetString());
        }
        Assert.Equal(DependentWriters.Padding, count);
    }
}
