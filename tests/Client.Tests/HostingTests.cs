using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using OrleansKv.Client.Tests.Support;
using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests;

/// <summary>AddOrleansKvClient, and the telemetry of a web application. docs/monitoring.md, The .NET client.</summary>
[Collection(nameof(HostingTests))]
[CollectionDefinition(nameof(HostingTests), DisableParallelization = true)] // listeners see the whole process
public sealed class HostingTests
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());

    [Fact]
    public async Task Each_client_has_its_connection_string_and_health_check()
    {
        await using var first = await KvCluster.StartAsync();
        await using var second = await KvCluster.StartAsync();
        _builder.AddOrleansKvClient("kv").AddOrleansKvClient("kv").AddKeyedOrleansKvClient("eu");
        _builder.Services.AddHealthChecks().AddOrleansKv();
        _builder.Configuration["ConnectionStrings:kv"] = first.A.Address;
        _builder.Configuration["ConnectionStrings:eu"] = second.A.Address;
        using var host = _builder.Build();
        await host.StartAsync();

        await host.Services.GetRequiredService<IKeyValueClient>().SetAsync("k", 1);
        await host.Services.GetRequiredKeyedService<IKeyValueClient>("eu").SetAsync("k", 2);
        Assert.Equal((1, 2), (await first.Client().GetAsync<int>("k"), await second.Client().GetAsync<int>("k")));
        await second.A.GoDownAsync();
        var checks = (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries;
        Assert.Equal(HealthStatus.Healthy, checks["orleanskv-client"].Status);
        Assert.Equal(HealthStatus.Unhealthy, checks["orleanskv-client-eu"].Status);
    }

    [Theory]
    [InlineData(null, "portable:1"), InlineData("exact:1", "exact:1")]
    public void A_connection_string_may_be_spelled_as_an_environment_variable(string? exact, string expected)
    {
        _builder.Configuration["ConnectionStrings:shop-kv"] = exact;
        _builder.Configuration["ConnectionStrings:shop_kv"] = "portable:1";
        _builder.AddOrleansKvClient("shop-kv");
        using var host = _builder.Build();
        Assert.Equal([expected], host.Services.GetRequiredService<IOptions<OrleansKvHttpOptions>>().Value.Nodes);
    }

    [Fact]
    public async Task Status_polls_start_no_trace_and_an_absent_key_is_no_error()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (spans, parents) = (new ConcurrentQueue<Activity>(), new ConcurrentDictionary<string, string?>());
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is "System.Net.Http" or OrleansKvDiagnostics.ActivitySourceName,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        cluster.A.Fault = (context, next) =>
        {
            parents[$"{context.Request.Path}"] = context.Request.Headers.TraceParent;
            return next();
        };

        Assert.Null(await cluster.Client(o => o.LearnNodes = true).GetStringAsync("absent"));
        await Poll.UntilAsync("the client polls the status", () => parents.ContainsKey("/_/cluster"));

        var span = Assert.Single(spans);
        Assert.Equal(("get", ActivityStatusCode.Unset), (span.OperationName, span.Status));
        Assert.Equal((span.Id, null), (parents["/absent"], parents["/_/cluster"]));
    }

    [Fact]
    public async Task A_missing_connection_string_fails_the_start()
    {
        _builder.AddKeyedOrleansKvClient("kv");
        using var host = _builder.Build();
        var e = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
        Assert.Contains("set ConnectionStrings:kv", e.Message);
    }

    [Fact]
    public async Task A_test_that_replaces_the_client_needs_no_connection_string()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        _builder.AddOrleansKvClient("kv").Services.AddSingleton<IKeyValueClient>(store);
        using var host = _builder.Build();
        await host.StartAsync();
        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Healthy, report.Status);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_request_to_a_minimal_API_has_the_spans_and_metrics_of_the_client(bool isByHand)
    {
        await using var cluster = await KvCluster.StartAsync();
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders().AddProvider(new NodeLog());
        builder.Configuration["ConnectionStrings:kv"] = cluster.A.Address;
        var services = builder.Services;
        if (isByHand)
        {
            services.AddOrleansKvHttp(cluster.A.Address);
            services.AddHealthChecks().AddOrleansKv();
            services.AddOpenTelemetry()
                .WithTracing(t => t.AddSource("Microsoft.AspNetCore", OrleansKvDiagnostics.ActivitySourceName))
                .WithMetrics(m => m.AddMeter(OrleansKvDiagnostics.MeterName));
        }
        else
        {
            builder.AddOrleansKvClient("kv");
            services.AddOpenTelemetry().WithTracing(t => t.AddSource("Microsoft.AspNetCore"));
        }
        var (spans, metrics) = (new List<Activity>(), new List<Metric>());
        services.AddOpenTelemetry()
            .WithTracing(t => t.AddInMemoryExporter(spans)).WithMetrics(m => m.AddInMemoryExporter(metrics));
        await using var app = builder.Build();
        app.MapGet("/", (IKeyValueClient store) => store.IncrementAsync("visits"));
        await app.StartAsync();

        using var http = new HttpClient(new SocketsHttpHandler { ActivityHeadersPropagator = null });
        Assert.Equal("1", await http.GetStringAsync(app.Urls.Single()));
        await app.StopAsync();
        app.Services.GetRequiredService<MeterProvider>().ForceFlush();

        Assert.Contains(spans.ToArray(), span => span.OperationName == "increment");
        Assert.Contains(metrics, metric => metric.Name == "db.client.operation.duration");
        var sample = ManualPage.Read("docs/monitoring.md").Code("csharp");
        Assert.Empty(ManualPage.MissingFrom("tests/Client.Tests/HostingTests.cs", sample));
    }
}
