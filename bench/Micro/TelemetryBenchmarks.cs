using System.Diagnostics.Metrics;
using BenchmarkDotNet.Attributes;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OrleansKv.Replication;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Micro;

/// <summary>What it costs to measure an operation, with and without a collector in the process.</summary>
public sealed class TelemetryBenchmarks : IDisposable
{
    private readonly Change _change = Change.Delete(new(1, 2));
    private readonly Outcome _result = new Outcome.Committed(1, false);
    private MeterProvider? _collector;
    private Meter? _meter;
    private OperationMetrics? _metrics;

    [Params(false, true)]
    public bool IsCollected { get; set; }

    [GlobalSetup]
    public void Start()
    {
        _meter = new(NodeMetrics.MeterName);
        if (IsCollected)
            _collector = Sdk.CreateMeterProviderBuilder().AddMeter(NodeMetrics.MeterName)
                .AddReader(new BaseExportingMetricReader(new NoExporter())).Build();
        _metrics = new(_meter, TimeProvider.System);
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _collector?.Dispose();
        _meter?.Dispose();
    }

    [Benchmark]
    public void Operation() => _metrics!.Changed(_change, _result, _metrics.Start());

    private sealed class NoExporter : BaseExporter<Metric>
    {
        public override ExportResult Export(in Batch<Metric> batch) => ExportResult.Success;
    }
}
