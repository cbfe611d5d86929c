using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Replication;
using OrleansKv.Silo.Telemetry;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>Measures one node of a running cluster, as its program does.</summary>
internal sealed class MeasuredNode : IAsyncDisposable
{
    private readonly HttpClient _http = new();
    private readonly WebApplication _app;
    private readonly NodeTelemetry _telemetry;
    private readonly MeterListener _listener = new();

    private MeasuredNode(SiloNode node)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        _telemetry = NodeTelemetry.Start(builder.Services, node.Host.Replica.Store.Identity, "1.2.3")!;
        _app = builder.Build();
        _app.Run(_telemetry.WriteAsync);
        var meters = _app.Services.GetRequiredService<IMeterFactory>();
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name != NodeMetrics.MeterName || instrument.Meter.Scope != meters) return;
            Instruments[instrument.Name] = (instrument.Unit ?? "", []);
            listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, tags));
        _listener.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Add(instrument, tags));
        _listener.SetMeasurementEventCallback<int>((instrument, _, tags, _) => Add(instrument, tags));
        _listener.Start();
        _telemetry.Measure(node.Host, new CompleteView(node), _app.Services);
    }

    public static async Task<MeasuredNode> StartAsync(SiloNode node)
    {
        var measured = new MeasuredNode(node);
        await measured._app.StartAsync();
        return measured;
    }

    /// <summary>The instruments of this node with their units and the names of their tags.</summary>
    public Dictionary<string, (string Unit, SortedSet<string> Tags)> Instruments { get; } = [];

    public void Observe() => _listener.RecordObservableInstruments();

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
        _listener.Dispose();
        await _app.DisposeAsync();
        _telemetry.Dispose();
    }

    private void Add(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var seen = Instruments[instrument.Name].Tags;
        foreach (var tag in tags)
            lock (seen)
                seen.Add(tag.Key);
    }

    /// <summary>Also what a node has only with TLS, or after a day.</summary>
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
