using System.Text;
using Microsoft.AspNetCore.Http;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>At the address of a node there may be a proxy, a sign-in page or another program.</summary>
public sealed class StrangerTests
{
    private const string Json = "application/json";

    private static readonly Value Text = new("v"u8.ToArray(), "text/plain");

    private delegate Task<bool> Call(HttpKeyValueClient client);

    public static TheoryData<int, string, string> Answers => new()
    {
        { 404, "text/html", "<html><head><title>404 Not Found</title></head></html>" },
        { 404, "text/plain", "" },
        { 200, "text/html", "<title>Sign in</title>" },
        { 200, Json, "{\"status\":\"ok\"}" },
        { 200, Json, "{\"results\":[],\"keys\":null,\"nodes\":[]}" },
        { 200, Json, "{\"key\":\"k\",\"revision\":7,\"node\":\"A\",\"nodes\":[" },
        { 201, "text/plain", "" },
        { 204, "text/plain", "" },
        { 301, "text/html", "" },
        { 401, "text/html", "Who are you?" },
        { 412, Json, "{\"type\":\"https://example.com/problems/no\"}" },
        { 500, "text/html", "Oops" },
        { 503, "text/html", "Maintenance" },
    };

    [Theory]
    [MemberData(nameof(Answers))]
    public async Task What_is_not_from_a_node_is_passed_over_and_the_next_address_is_asked(
        int status, string type, string body)
    {
        await using var cluster = await KvCluster.StartAsync(2);
        cluster.A.Fault = Answer(status, type, body);
        Call[] calls =
        [
            async client => await client.SetAsync("k", 1) == 1,
            async client => await client.GetAsync<int>("k") == 1,
            async client => await client.IncrementAsync("k") == 2,
            async client => await client.TouchAsync("k", null),
            async client => await client.ListAsync(values: true).CountAsync() == 1,
            async client => (await client.GetStatusAsync()).Ready,
            async client => await client.BatchAsync([new BatchOperation.Get("k"), new BatchOperation.Increment("n")])
                is [BatchResult.Read(ReadResult.Found), BatchResult.Written(WriteResult.Committed)],
            async client => await client.DeleteAsync("k"),
            async client => await client.TryGetAsync("k") is ReadResult.Absent,
        ];
        cluster.A.ExemptsStatus = false;
        foreach (var call in calls)
        {
            cluster.A.Requests.Clear();
            Assert.True(await call(cluster.Client()));
            Assert.NotEmpty(cluster.A.Requests);
        }
    }

    [Theory, Trait("Tier", "2")]
    [MemberData(nameof(Answers))]
    public async Task A_change_that_no_node_answered_is_unknown(int status, string type, string body)
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = Answer(status, type, body);
        var client = cluster.Client(
            o => (o.Retry.Deadline, o.Retry.RefusedPatience) = (Ms(300), Ms(50)), time: new PatientTime());
        var set = Assert.IsType<WriteResult.Unknown>(await client.TrySetAsync("k", Text));
        Assert.Contains(cluster.A.Address, set.Reason);
        Assert.Contains(status == 301 ? "redirects to https://example.com/k" : $"answered {status}", set.Reason);
        Assert.IsType<WriteResult.Unknown>(await client.TryDeleteAsync("k"));
        Assert.IsType<WriteResult.Unknown>(await client.TryClearAsync());
        Assert.IsType<ReadResult.Unavailable>(await client.TryGetAsync("k"));
        await Assert.ThrowsAsync<StoreUnavailableException>(() => client.GetStatusAsync());
        await Assert.ThrowsAsync<StoreUnavailableException>(() => client.ListAsync().ToListAsync().AsTask());
    }

    [Theory]
    [MemberData(nameof(Answers))]
    public async Task A_watch_goes_to_the_next_address(int status, string type, string body)
    {
        await using var cluster = await KvCluster.StartAsync(2);
        cluster.A.Fault = Answer(status, type, body);
        cluster.B.Fault = new EventScript().ThenSilence("event: ready\nid: 1\ndata: {}\n\n").AnswerAsync;
        await foreach (var e in cluster.Client().WatchAsync())
        {
            Assert.Equal(new StoreEvent.Ready("1"), e);
            break;
        }
    }

    /// <summary>Nothing then identifies a response without a body, so the client sends a probe.</summary>
    [Fact]
    public async Task A_node_is_recognized_if_a_proxy_drops_its_header()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = async (context, next) =>
        {
            context.Response.OnStarting(() =>
            {
                context.Response.Headers.Remove("Served-By");
                return Task.CompletedTask;
            });
            await next();
        };
        var client = cluster.Client(o => o.Retry.LostAnswerRetries = 0);
        await client.SetStringAsync("k", "v");
        Assert.True(await client.DeleteAsync("k"));
        await client.ClearAsync();
        Assert.Equal(["PUT", "DELETE", "GET", "POST", "GET"], cluster.A.Requests.Select(r => r.Method));
    }

    /// <summary>Proxies weaken the ETag of an answer that they compress, or drop headers.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_behind_a_proxy_is_recognized(bool weakens)
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = async (context, next) =>
        {
            context.Response.OnStarting(() =>
            {
                var headers = context.Response.Headers;
                headers.ETag = weakens && headers.ETag.Count > 0 ? "W/" + headers.ETag : default;
                headers.Server = "proxy";
                return Task.CompletedTask;
            });
            await next();
        };
        var client = cluster.Client(o => o.Retry.LostAnswerRetries = 0);
        Assert.Equal(1, await client.SetStringAsync("k", "v"));
        Assert.Equal("v", await client.GetStringAsync("k"));
        Assert.Equal(2, (await client.TryIncrementAsync("n", 2)).OrThrow("n").Number);
        Assert.True(await client.DeleteAsync("k"));
    }

    /// <summary>Some web servers send the time of a file as its ETag.</summary>
    [Fact]
    public async Task A_page_with_a_number_for_its_ETag_is_not_a_value_but_a_stored_page_behind_a_proxy_is()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        await cluster.Client().TrySetAsync("k", new Value("stored"u8.ToArray(), "text/html"));
        cluster.A.Fault = (context, next) =>
        {
            context.Response.Headers.ETag = "\"1700000000\"";
            return Answer(200, "text/html; charset=utf-8", "<title>Sign in</title>")(context, next);
        };
        cluster.B.Fault = (context, next) =>
        {
            context.Response.OnStarting(() =>
            {
                context.Response.Headers.ContentSecurityPolicy = "default-src 'self'";
                context.Response.Headers.Remove("Served-By");
                return Task.CompletedTask;
            });
            return next();
        };
        Assert.Equal("stored", await cluster.Client().GetStringAsync("k"));
    }

    /// <summary>A handler that follows redirects turns a POST into a GET, which a node answers.</summary>
    [Fact]
    public async Task A_redirect_that_a_handler_follows_is_not_the_outcome_of_a_change()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        var target = $"http://{cluster.B.Address}/clear";
        cluster.A.Fault = cluster.B.Fault = (context, next) =>
        {
            if (context.Request.Method == "GET") return next();
            context.Response.Redirect(target);
            return Task.CompletedTask;
        };
        var client = cluster.Client(o => o.CreateHandler = () => new SocketsHttpHandler());
        var result = Assert.IsType<WriteResult.Unknown>(await client.TryClearAsync());
        Assert.Contains($"redirects to {target}", result.Reason);
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private static Func<HttpContext, Func<Task>, Task> Answer(int status, string type, string body) =>
        async (context, _) =>
        {
            context.Response.StatusCode = status;
            if (status == 301) context.Response.Headers.Location = "https://example.com" + context.Request.Path;
            if (status == 204) return;
            context.Response.ContentType = type;
            await context.Response.Body.WriteAsync(Encoding.UTF8.GetBytes(body));
        };
}
