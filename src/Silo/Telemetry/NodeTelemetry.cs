using System.Collections.Frozen;
using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using OrleansKv.Api;
using OrleansKv.Engine;
using OrleansKv.Redis.Commands;
using OrleansKv.Replication;
using OrleansKv.Storage;

namespace OrleansKv.Silo.Telemetry;

/// <summary>
/// Collects the metrics of this process, and exports them: as text for Prometheus, and by OTLP, with traces, if the
/// standard variables name a collector. Only this folder refers to OpenTelemetry.
/// </summary>
internal sealed class NodeTelemetry : IMetricsText, IDisposable
{
    /// <summary>The standard environment variable that turns off metrics and traces.</summary>
    private const string Disabled = "OTEL_SDK_DISABLED";

    /// <summary>
    /// The maximum number of time series for one metric. Ours have a few dozen, and memory for the maximum is allocated
    /// up front.
    /// </summary>
    private const int MaxSeries = 200;

    /// <summary>
    /// How long exporting the last metrics and spans may take when the node stops, in milliseconds. By default a
    /// collector that does not answer would delay the end of the process until it is killed.
    /// </summary>
    private const int FarewellTimeout = 1000;

    private const string OrleansMeter = "Microsoft.Orleans";

    /// <summary>
    /// The Orleans instruments that are collected. Enabling the others would make Orleans count and tag every grain
    /// message, which costs too much.
    /// </summary>
    private static readonly FrozenSet<string> OfOrleans = FrozenSet.Create(
        "orleans-catalog-activations", "orleans-catalog-activation-created", "orleans-catalog-activation-destroyed",
        "orleans-catalog-activation-failed-to-activate", "orleans-gateway-connected-clients",
        "orleans-app-requests-timedout", "orleans-messaging-expired", "orleans-messaging-rejected",
        "orleans-messaging-sent-dropped", "orleans-messaging-pings-reply-missed",
        "orleans-scheduler-long-running-turns");

    private readonly MeterProvider _metrics;
    private readonly TracerProvider? _traces;
    private readonly ServiceProvider _services = new ServiceCollection().AddOptions().BuildServiceProvider();
    private readonly RequestDelegate _scrape;

    private NodeTelemetry(StoreIdentity disk, string version)
    {
        var metrics = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(Describe)
            .AddMeter(
                NodeMetrics.MeterName, OrleansMeter, "System.Runtime", "Microsoft.AspNetCore.Hosting",
                "Microsoft.AspNetCore.Server.Kestrel")
            .AddView(Choose)
            .AddPrometheusExporter(prometheus => prometheus.ScopeInfoEnabled = false);
        if (HasCollector("METRICS")) metrics.AddOtlpExporter();
        _metrics = metrics.Build();
        if (HasCollector("TRACES"))
            _traces = Sdk.CreateTracerProviderBuilder().ConfigureResource(Describe).AddNode().AddOtlpExporter().Build();
        _scrape = new ApplicationBuilder(_services)
            .UseOpenTelemetryPrometheusScrapingEndpoint(_metrics, _ => true, null, null, null)
            .Build();

        void Describe(ResourceBuilder resource) => NodeTelemetry.Describe(resource, disk, version);
    }

    /// <summary>
    /// Sets the OpenTelemetry resource attributes. The instance id is the disk's id: unlike a node name it is unique
    /// across clusters, and unlike a process id it survives restarts.
    /// </summary>
    internal static void Describe(ResourceBuilder resource, StoreIdentity disk, string version) => resource
        .AddService("orleanskv", serviceVersion: version, serviceInstanceId: disk.DiskId.ToString())
        .AddAttributes([new("orleanskv.node.name", disk.Node.ToString())])
        .AddEnvironmentVariableDetector();

    /// <summary>Starts collecting telemetry.</summary>
    /// <param name="services">The services of the HTTP API, to which the source for /_/metrics is added.</param>
    /// <returns>Null if telemetry is turned off.</returns>
    public static NodeTelemetry? Start(IServiceCollection services, StoreIdentity disk, string version)
    {
        if (bool.TryParse(Environment.GetEnvironmentVariable(Disabled), out var isOff) && isOff) return null;
        var telemetry = new NodeTelemetry(disk, version);
        services.AddSingleton<IMetricsText>(telemetry);
        return telemetry;
    }

    /// <summary>Registers the node's metrics. Must be called before the node starts.</summary>
    public void Measure(ReplicaHost host, IClusterView view, IServiceProvider services, RefusedCommands? refused = null)
    {
        var meters = services.GetRequiredService<IMeterFactory>();
        host.AddMetrics(meters, view);
        services.GetRequiredService<StoreEngine>().Admission.Measure(meters.Create(NodeMetrics.MeterName));
        refused?.Measure(meters.Create(NodeMetrics.MeterName));
    }

    public Task WriteAsync(HttpContext context) => _scrape(context);

    public void Dispose()
    {
        Parallel.Invoke(() => _traces?.Shutdown(FarewellTimeout), () => _metrics.Shutdown(FarewellTimeout));
        _traces?.Dispose();
        _metrics.Dispose();
        _services.Dispose();
    }

    private static MetricStreamConfiguration? Choose(Instrument instrument) => instrument.Name switch
    {
        "http.server.active_requests" => MetricStreamConfiguration.Drop, // two more measurements for each request
        var name when instrument.Meter.Name == OrleansMeter && !OfOrleans.Contains(name) =>
            MetricStreamConfiguration.Drop,
        _ => new() { CardinalityLimit = MaxSeries },
    };

    /// <summary>Whether an OTLP endpoint is configured for a kind of telemetry, such as metrics or traces.</summary>
    /// <param name="signal">"METRICS" or "TRACES", as in the names of the environment variables.</param>
    private static bool HasCollector(string signal) =>
        !string.IsNullOrEmpty(Environment.GetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT"))
        || !string.IsNullOrEmpty(Environment.GetEnvironmentVariable($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT"));
}
