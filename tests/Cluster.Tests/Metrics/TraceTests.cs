using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Net.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Trace;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.Silo.Telemetry;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <remarks>docs/metrics.md, Traces.</remarks>
[Collection(SiloCollection.Name)]
public sealed class TraceTests(SiloCluster cluster) : SiloTest(cluster)
{
    private const string HttpClientSource = "System.Net.Http";

    [Fact]
    public async Task One_trace_leads_from_the_client_over_the_owner_of_the_key_to_the_commits_of_all_replicas()
    {
        var (spans, key) = (new Spans(), "");
        using var traces = Sdk.CreateTracerProviderBuilder().AddNode().SetSampler(new AlwaysOnSampler())
            .AddSource(OrleansKvDiagnostics.ActivitySourceName, HttpClientSource).AddInMemoryExporter(spans).Build();
        await using var api = await StartApiAsync(Cluster.Nodes[0]);
        await using var services = new ServiceCollection()
            .AddOrleansKvHttp(o => o.Nodes.Add(api.Address)).BuildServiceProvider();

        // A write may need a second round, or miss a replica. So write until one has gone the usual way.
        Activity[] all = [];
        Activity[] Commits() => [.. all.Where(span => span is { DisplayName: "accept", Kind: ActivityKind.Server })];
        await Poll.UntilAsync("three replicas have committed a write in one round", async () =>
        {
            var put = spans.All.LastOrDefault(span => span.DisplayName == "set");
            all = [.. spans.All.Where(span => span.TraceId == put?.TraceId)];
            if (Commits().Length == 3 && IsWhole(all)) return true;
            key = Cluster.NewKey(Cluster.Nodes[1].Id);
            var client = services.GetRequiredService<IKeyValueClient>();
            await client.SetAsync(key, 1);
            await client.SetAsync(key, 2); // the first change may have needed a prepare
            return false;
        }, state: () => string.Join(", ", all.Select(span => $"{span.DisplayName} {NodeOf(span)}")));
        // This sampler makes the node trace the client's status polls too.
        var roots = spans.All.Where(
            span => span.ParentSpanId == default && span is not { DisplayName: "GET", Kind: ActivityKind.Server });
        Assert.All(roots, span => Assert.Equal("set", span.DisplayName));
        Assert.Equal(["A", "B", "C"], Commits().Select(NodeOf).Order());
        string[] way = ["accept A", "accept B", "grain B", "owner B", "forward B", "PUT ", "set "];
        var commit = Commits().Single(span => NodeOf(span) == "A");
        Assert.Equal(way, Ancestors(commit, all).Select(span => $"{span.DisplayName} {NodeOf(span)}"));
        var request = all.Single(span => span.DisplayName == "PUT");
        Assert.Equal("PUT", request.GetTagItem("http.request.method"));
        Assert.Equal(200, request.GetTagItem("http.response.status_code"));
        Assert.DoesNotContain(all, span => span.TagObjects.Any(tag => $"{tag.Value}".Contains(key)));
    }

    [Theory]
    [InlineData("PUT", 0, "A"), InlineData("PUT", 1, "B"), InlineData("GET", 0, "A"), InlineData("GET", 1, "B")]
    public async Task The_first_HTTP_put_or_get_of_a_key_reaches_its_grain(string method, int owner, string name)
    {
        var (spans, key) = (new Spans(), Cluster.NewKey(Cluster.Nodes[owner].Id));
        using var traces = Sdk.CreateTracerProviderBuilder().AddNode().SetSampler(new AlwaysOnSampler())
            .AddInMemoryExporter(spans).Build();
        await using var api = await StartApiAsync(Cluster.Nodes[0]);
        using var http = new HttpClient { BaseAddress = new($"http://{api.Address}") };

        using var request = new HttpRequestMessage(new(method), key);
        if (method == "PUT") request.Content = JsonContent.Create(new { value = "hello" });
        await SiloCluster.RefillActivationsAsync();
        (await http.SendAsync(request)).Dispose();

        string[] way = (method, name) is ("PUT", "B")
            ? ["grain B", "owner B", "forward B", "PUT "]
            : [$"grain {name}", $"{method} "];
        await Poll.UntilAsync("the trace leads to the grain", () => spans.All.Any(last =>
            Ancestors(last, spans.All).Select(span => $"{span.DisplayName} {NodeOf(span)}").SequenceEqual(way)));
        Assert.Equal([Cluster.Nodes[owner]], await Cluster.ActivationsAsync(key));
    }

    [Fact]
    public async Task A_trace_leads_from_an_Orleans_client_through_its_gateway_to_the_grain()
    {
        var (spans, key) = (new Spans(), Cluster.NewKey());
        using var traces = Sdk.CreateTracerProviderBuilder().AddNode().SetSampler(new AlwaysOnSampler())
            .AddSource(OrleansKvDiagnostics.ActivitySourceName).AddInMemoryExporter(spans).Build();

        await SiloCluster.RefillActivationsAsync();
        await Cluster.Store.Client.SetAsync(key, 1);
        await Cluster.Client.GetGrain<IKeyGrain>(key).IncrementAsync();

        foreach (var call in new[] { "set", "increment" })
            await Poll.UntilAsync($"the trace of the {call} is whole", () => spans.All.Any(span =>
                Ancestors(span, spans.All).Select(each => each.DisplayName).ToArray()
                    is ["grain", .., "gateway", var root] && root == call));
        Assert.DoesNotContain(spans.All, span => span.TagObjects.Any(tag => $"{tag.Value}".Contains(key)));
    }

    private static string NodeOf(Activity span) => $"{span.GetTagItem("orleanskv.node")}";

    private static bool IsWhole(Activity[] spans) =>
        spans.All(span => span.ParentSpanId == default || spans.Any(other => other.SpanId == span.ParentSpanId));

    /// <summary>The span and those that it is in, up to the first.</summary>
    private static IEnumerable<Activity> Ancestors(Activity? span, Activity[] all)
    {
        for (; span is not null; span = all.SingleOrDefault(other => other.SpanId == span.ParentSpanId))
            yield return span;
    }

    private static async Task<ApiServer> StartApiAsync(SiloNode node)
    {
        var api = new ApiServer(node.Engine)
        {
            DisposesEngine = false,
            View = node,
        };
        await api.StartAsync();
        return api;
    }

    /// <summary>Spans end on many threads.</summary>
    private sealed class Spans : Collection<Activity>
    {
        public Activity[] All
        {
            get
            {
                lock (Items) return [.. Items];
            }
        }

        protected override void InsertItem(int index, Activity item)
        {
            lock (Items) Items.Add(item);
        }
    }
}
