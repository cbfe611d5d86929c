using OpenTelemetry.Trace;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Silo.Telemetry;

/// <summary>Configures which spans of a node are collected.</summary>
internal static class TracePipeline
{
    private const string SamplerVariable = "OTEL_TRACES_SAMPLER";

    /// <summary>The fraction of requests that are sampled if their client sends no trace context.</summary>
    private const double OfUntraced = 0.01;

    /// <summary>
    /// Adds the node's trace sources. By default a request is sampled if its client's trace is; OTEL_TRACES_SAMPLER
    /// overrides that.
    /// </summary>
    public static TracerProviderBuilder AddNode(this TracerProviderBuilder traces)
    {
        traces.AddSource(NodeTraces.SourceName, "Microsoft.AspNetCore");
        return string.IsNullOrEmpty(Environment.GetEnvironmentVariable(SamplerVariable))
            ? traces.SetSampler(new ParentBasedSampler(new TraceIdRatioBasedSampler(OfUntraced)))
            : traces;
    }
}
