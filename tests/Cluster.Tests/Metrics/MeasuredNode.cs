using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Silo.Telemetry;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>Measures one node of a running cluster, as its program does.</summary>
internal sealed class MeasuredNode : IAsyncDisposable
{
    private readonly HttpClient _http = new();
    private readonly WebApplication _app;
    private readonly NodeTelemetry _telemetry;

    private MeasuredNode(SiloNode node)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        _telemetry = NodeTelemetry.Start(builder.Services, node.Host.Replica.Store.Identity, "1.2.3")!;
        builder.Services.AddSingleton(node.Engine);
        _app = builder.Build();
        _app.Run(_telemetry.WriteAsync);
        _telemetry.Measure(node.Host, new CompleteView(node), _app.Services);
    }

    public static async Task<MeasuredNode> StartAsync(SiloNode node)
    {
        var measured = new MeasuredNode(node);
        await measured._app.StartAsync();
        return measured;
    }

    /// <summary>A scrape that has the one before it.</summary>
    public async Task<string> ScrapeAsync()
    {
        var scrape = "";
        await Poll.UntilAsync("requests are measured", async () =>
        {
            scrape = await _http.GetStringAsync(_app.Urls.First());
            return scrape.Contains("http_server_request_duration", StringComparison.Ordinal);
        });
        return scrape;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _app.DisposeAsync();
        _telemetry.Dispose();
    }

    /// <summary>A view that also reports what a node has only with TLS, or after a day.</summary>
    private sealed class CompleteView(IClusterView node) : IClusterView
    {
        private static readonly DateTimeOffset Day = DateTimeOffset.UtcNow;

        public ClusterStatus Status => node.Status with
        {
            CertificateExpires = Day.AddDays(30),
            Scrub = new(null, Day, 60, 5, null),
            Verification = new(Day, Day, 1, 5, 0, 0, [], null),
        };
    }
}
