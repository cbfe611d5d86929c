using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <remarks>docs/metrics.md; docs/configuration.md, Logging.</remarks>
[Tier(2)]
public sealed class TelemetryTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>A client with this header has sampled its trace.</summary>
    private const string Sampled = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    private readonly ConcurrentDictionary<string, string> _received = new();

    [Fact]
    public async Task A_node_sends_metrics_and_sampled_traces_to_a_collector_and_logs_json_all_without_names_of_keys()
    {
        using var collector = new HttpListener { Prefixes = { $"http://{FreePorts.NextAddress()}/" } };
        collector.Start();
        var collecting = CollectAsync(collector);
        var cluster = NewCluster(hasSilos: false);
        var a = cluster.A;
        using var process = await StartAsync(cluster, collector.Prefixes.Single());
        await PutTracedAsync(a);
        await Poll.UntilAsync("metrics arrive", () => Has("/v1/metrics", "orleanskv.operation.duration"));
        await Poll.UntilAsync("spans arrive", () => Has("/v1/traces", "accept"));
        var scrape = (await a.Client.GetAsync("/_/metrics")).Body;
        Assert.Contains("orleanskv_node_ready", scrape);
        process.Signal(Signals.Terminate);
        Assert.Equal(0, await process.ExitAsync(Poll.Patience));
        collector.Close();
        await collecting;

        Assert.All(process.Output, line => JsonElement.Parse(line).GetProperty("Message"));
        Assert.DoesNotContain(
            "confidential", string.Concat([scrape, .. _received.Values, .. process.Output]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http/protobuf")]
    [InlineData("grpc")]
    public async Task A_collector_that_accepts_and_never_answers_does_not_delay_the_end_of_a_node(string protocol)
    {
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var a = cluster.A;
        using var process = await StartAsync(cluster, $"http://{collector.LocalEndpoint}/", protocol);
        await PutTracedAsync(a);
        using var metrics = await collector.AcceptTcpClientAsync().Soon();
        var killedAfter = TimeSpan.FromSeconds(10); // by 'kv down'
        process.Signal(Signals.Terminate);
        Assert.Equal(0, await process.ExitAsync(killedAfter));
    }

    /// <summary>Starts A alone.</summary>
    private static async Task<NodeProcess> StartAsync(
        LocalCluster cluster, string collector, string protocol = "http/protobuf")
    {
        var a = cluster.A;
        var program = NodeProcess.Program(
            "--config", cluster.WriteConfig("one.json", [a]), "--node", a.Name, "--data", a.Data,
            "--log-format", "json");
        program.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.TrimEnd('/');
        program.Environment["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol;
        program.Environment["OTEL_METRIC_EXPORT_INTERVAL"] = "200";
        var process = new NodeProcess(program, start => Process.Start(start)!);
        await Poll.UntilAsync("A is ready", () => a.Client.IsReadyAsync());
        return process;
    }

    private static async Task PutTracedAsync(Node a)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { "traceparent", Sampled } } };
        var body = new StringContent("1", Encoding.UTF8, "text/plain");
        (await http.PutAsync(new Uri($"http://{a.Http}/confidential"), body)).EnsureSuccessStatusCode();
    }

    private bool Has(string path, string text) =>
        _received.TryGetValue(path, out var all) && all.Contains(text, StringComparison.Ordinal);

    private async Task CollectAsync(HttpListener collector)
    {
        try
        {
            while (true)
            {
                var context = await collector.GetContextAsync();
                using var reader = new StreamReader(context.Request.InputStream, Encoding.Latin1);
                var body = await reader.ReadToEndAsync();
                _received.AddOrUpdate(context.Request.Url!.AbsolutePath, body, (_, before) => before + body);
                context.Response.Close();
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
        {
            // Stopped.
        }
    }
}
