using System.Globalization;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Http;

/// <summary>The clock of the machine on which kv runs decides nothing about expiry.</summary>
/// <remarks>docs/troubleshooting.md, Clocks.</remarks>
public sealed class WrongClockTests
{
    [Theory]
    [InlineData(24), InlineData(-24)]
    public async Task Commands_go_by_the_time_of_the_store(int hoursAhead)
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Clock.Offset = TimeSpan.FromHours(-hoursAhead);
        var now = cluster.Clock.GetUtcNow();
        var file = cluster.PathOf("lines");
        await File.WriteAllTextAsync(file, $$"""
            {"key":"live","value":1,"expiresAt":"{{now.AddHours(1):O}}"}
            {"key":"kept","value":1,"expiresAt":"{{now.AddHours(-1):O}}"}
            """);
        await cluster.RunAsync("set", "kept", "mine");
        Assert.Contains("Read 1 of 2", $"{(await cluster.RunAsync("import", file, "--dry-run")).Error}");
        await cluster.RunAsync("import", file);
        Assert.Equal("mine", $"{(await cluster.RunAsync("get", "kept")).Out}");

        await cluster.RunAsync("backup", cluster.PathOf("backup"));
        await cluster.RunAsync("del", "live");
        await cluster.RunAsync("restore", cluster.PathOf("backup"), "--prefix", "live");
        var left = $"{(await cluster.RunAsync("ttl", "live")).Out}".Split(' ')[0];
        Assert.InRange(double.Parse(left, CultureInfo.InvariantCulture), 1, 3600);

        var terminal = cluster.Terminal();
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync("revert", "kept", "--before", $"{now.AddHours(1):O}"));
        Assert.Contains("is in the future", $"{terminal.Error}");
    }
}
