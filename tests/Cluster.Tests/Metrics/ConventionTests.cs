using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Resources;
using OrleansKv.Silo.Telemetry;
using OrleansKv.Storage;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>OpenTelemetry's conventions: https://opentelemetry.io/docs/specs/semconv.</summary>
public sealed class ConventionTests
{
    [Theory]
    [InlineData("GET", 200, "GET", "GET", null)]
    [InlineData("PUT", 412, "PUT", "PUT", null)]
    [InlineData("GET", 503, "GET", "GET", "503")]
    [InlineData("BREW", 405, "HTTP", "_OTHER", null)]
    [InlineData("GET", 0, "GET", "GET", "System.InvalidOperationException")]
    public async Task A_span_of_a_request_has_the_attributes_of_an_HTTP_server(
        string method, int status, string name, string tagged, string? error)
    {
        var ended = new TaskCompletionSource<Activity>();
        var here = ActivityTraceId.CreateRandom();
        using var spans = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Microsoft.AspNetCore",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span =>
            {
                if (span.TraceId == here) ended.TrySetResult(span);
            },
        };
        ActivitySource.AddActivityListener(spans);
        await using var api = await StartAsync(status);
        using var http = new HttpClient { BaseAddress = new(api.Urls.Single()) };
        using var request = new HttpRequestMessage(new(method), "/secret");
        request.Headers.Add("traceparent", $"00-{here}-b7ad6b7169203331-01");
        await http.SendAsync(request);

        var span = await ended.Task.WaitAsync(Poll.Patience);
        Assert.Equal(name, span.DisplayName);
        Assert.Equal(tagged, span.GetTagItem("http.request.method"));
        Assert.Equal("http", span.GetTagItem("url.scheme"));
        Assert.Equal(status == 0 ? null : status, span.GetTagItem("http.response.status_code"));
        Assert.Equal(error, span.GetTagItem("error.type"));
        Assert.Equal(error is null ? ActivityStatusCode.Unset : ActivityStatusCode.Error, span.Status);
    }

    [Fact]
    public void Nodes_of_one_name_in_two_clusters_are_two_instances()
    {
        var (one, two) = (Describe(Guid.NewGuid()), Describe(Guid.NewGuid()));
        Assert.Equal("orleanskv", one["service.name"]);
        Assert.Equal("1.2.3", one["service.version"]);
        Assert.Equal(("A", "A"), (one["orleanskv.node.name"], two["orleanskv.node.name"]));
        Assert.NotEqual(one["service.instance.id"], two["service.instance.id"]);

        static Dictionary<string, object> Describe(Guid disk)
        {
            var resource = ResourceBuilder.CreateEmpty();
            NodeTelemetry.Describe(resource, StoreIdentity.New(disk, NodeId.Parse("A"), Guid.NewGuid()), "1.2.3");
            return resource.Build().Attributes.ToDictionary();
        }
    }

    /// <param name="status">Of every answer; 0: an exception.</param>
    private static async Task<WebApplication> StartAsync(int status)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IStartupFilter, HttpSpans>();
        var api = builder.Build();
        api.Run(context =>
        {
            if (status == 0) throw new InvalidOperationException("For this test.");
            context.Response.StatusCode = status;
            return Task.CompletedTask;
        });
        await api.StartAsync();
        return api;
    }
}
