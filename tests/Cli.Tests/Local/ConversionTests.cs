using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using OrleansKv.Api;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Local;

/// <summary>A node that converts its store is not down. UpgradeTests has real ones.</summary>
public sealed class ConversionTests
{
    [Theory]
    [InlineData("status", "(?s)converting.*Please wait")]
    [InlineData("doctor", "is converting, 40 %")]
    public async Task Its_progress_is_shown_instead_of_the_advice_to_start_it(string command, string shown)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var node = builder.Build();
        node.MapNotReady(() => ("Please wait.", "converting", 40));
        await node.StartAsync();
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        Assert.NotEqual(0, await terminal.RetryAsync(command, "--server", node.Urls.Single()));
        var said = terminal.Out.ToString();
        Assert.Matches(shown, said);
        Assert.DoesNotMatch("down|no answer|not answer|Start it", said);
        using var http = new HttpClient();
        Assert.Contains("live", await http.GetStringAsync(new Uri($"{node.Urls.Single()}/_/health/live")));
    }

    [Fact]
    public async Task Waiting_for_it_has_no_limit()
    {
        var time = new HourlyTime();
        var waiting = new CatchingUp(time, (_, _) => Task.FromResult<ClusterStatus?>(null))
        {
            IsConverting = (_, _) => Task.FromResult(++time.Hours <= 3),
        };
        Assert.Equal("A does not answer", await waiting.WaitAsync("A", CancellationToken.None));
        Assert.Equal(4, time.Hours);
    }

    private sealed class HourlyTime : TimeProvider
    {
        public int Hours { get; set; }

        public override long GetTimestamp() => Hours * 3600L * TimestampFrequency;
    }
}
