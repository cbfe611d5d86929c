using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests;

/// <summary>--application, and what backups do with the keys of applications (docs/backup.md).</summary>
public class ApplicationCommands
{
    private const string Member = Applications.Transient + "prod/members";

    [Fact]
    public async Task A_restore_brings_applications_back_without_their_membership()
    {
        await using var from = await FilledAsync();
        await from.RunAsync("backup", from.PathOf("backup"));
        await using var to = await StoreCluster.StartAsync();
        await to.RunAsync("restore", from.PathOf("backup"));
        Assert.Equal(["plain"], await KeysAsync(to));
        Assert.Equal(["a", "b"], await KeysAsync(to, "--application", "shop"));
        Assert.Equal(["c"], await KeysAsync(to, "--application", "bank"));
    }

    [Fact]
    public async Task An_application_that_the_cluster_has_is_restored_only_if_it_is_named()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("del", "a", "--application", "shop");
        await cluster.RunAsync("clear", "--yes");
        var said = (await cluster.RunAsync("restore", file)).Error.ToString();
        Assert.Contains("the application shop, so its 2 keys were left out", said, StringComparison.Ordinal);
        Assert.Equal(["b", Member], await KeysAsync(cluster, "--application", "shop"));

        await cluster.RunAsync("del", "c", "--application", "bank");
        await cluster.RunAsync("restore", file, "--application", "shop");
        Assert.Equal(["a", "b", Member], await KeysAsync(cluster, "--application", "shop"));
        Assert.Empty(await KeysAsync(cluster, "--application", "bank"));
        Assert.Equal(["plain"], await KeysAsync(cluster));
        Assert.Equal(ExitCode.Usage, await cluster.Terminal().RunAsync("restore", file, "--application", "other"));
    }

    [Fact]
    public async Task Clearing_an_application_deletes_its_keys_and_no_others()
    {
        await using var cluster = await FilledAsync();
        var run = await cluster.RunAsync("clear", "--yes", "--application", "shop");
        Assert.Equal("deleted 3 keys", run.Out.ToString().Trim());
        Assert.Empty(await KeysAsync(cluster, "--application", "shop"));
        Assert.Equal(["c"], await KeysAsync(cluster, "--application", "bank"));
        Assert.Equal(["plain"], await KeysAsync(cluster));
        Assert.Equal(ExitCode.Usage, await cluster.Terminal().RunAsync("clear", "--yes", "--application", ""));
    }

    private static async Task<StoreCluster> FilledAsync()
    {
        var cluster = await StoreCluster.StartAsync();
        await cluster.RunAsync("set", "plain", "1");
        foreach (var key in new[] { "a", "b", Member })
            await cluster.RunAsync("set", key, "1", "--application", "shop");
        await cluster.RunAsync("--application", "bank", "set", "c", "1");
        return cluster;
    }

    private static async Task<string[]> KeysAsync(StoreCluster cluster, params string[] options) =>
        (await cluster.RunAsync(["keys", .. options])).Out.ToString()
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
