using System.Collections.Frozen;
using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using OrleansKv.Engine;
using OrleansKv.Api;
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
    /// <summary>The standard variable that turns all of this off.</summary>
    private const string Disabled = "OTEL_SDK_DISABLED";

    /// <summary>Series of one metric. Ours have a few dozen; memory for all is taken at the first.</summary>
    private const int MaxSeries = 200;

    /// <summary>
    /// How long the last metrics and spans may take when the node stops, in milliseconds. By default a collector that
    /// does not answer would delay the end of the process until it is killed.
    /// </summary>
    private const int FarewellTimeout = 1000;

    private const string OrleansMeter = "Microsoft.Orleans";

    /// <summary>
    /// What is worth its cost. Orleans counts every message of a grain with tags while its other instruments are used.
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
    /// Every cluster has a node A, but no two have a disk of the same id. Unlike an id of the process, that of the disk
    /// stays the same when the node restarts.
    /// </summary>
    internal static void Describe(ResourceBuilder resource, StoreIdentity disk, string version) => resource
        .AddService("orleanskv", serviceVersion: version, serviceInstanceId: disk.DiskId.ToString())
        .AddAttributes([new("orleanskv.node.name", disk.Node.ToString())])
        .AddEnvironmentVariableDetector();

    /// <param name="services">The services of the API, which answers with the metrics.</param>
    /// <returns>Null if it is turned off.</returns>
    public static NodeTelemetry? Start(IServiceCollection services, StoreIdentity disk, string version)
    {
        if (bool.TryParse(Environment.GetEnvironmentVariable(Disabled), out var isOff) && isOff) return null;
        var telemetry = new NodeTelemetry(disk, version);
        services.AddSingleton<IMetricsText>(telemetry);
        if (telemetry._traces is not null) services.AddSingleton<IStartupFilter, HttpSpans>();
        return telemetry;
    }

    /// <summary>Called before the node starts.</summary>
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

    /// <param name="signal">As in the names of the variables.</param>
    private static bool HasCollector(string signal) =>
        !string.IsNullOrEmpty(Environment.GetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT"))
        || !string.IsNullOrEmpty(Environment.GetEnvironmentVariable($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT"));
}
