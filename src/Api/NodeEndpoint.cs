using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Security;

namespace OrleansKv.Api;

/// <summary>What the node reports about itself: the greeting, the cluster, its health.</summary>
internal sealed class NodeEndpoint(IClusterView view, IClusterControl control)
{
    /// <summary>What each replica reads, in MiB per second.</summary>
    private const int DefaultVerification = 32;
    private const int FastestVerification = 1024;

    private static readonly byte[] Greeting = Encoding.UTF8.GetBytes($$"""
        OrleansKv, a distributed key-value store.

        PUT    /{key}            set: {"value": <any JSON>} or any bytes; ?ttl=<seconds>
        GET    /{key}            read; add ?raw for the bytes as they were stored
        DELETE /{key}            delete
        POST   /{key}?op=        {{WriteEndpoint.Posted}}; &by= &ttl=
        POST   /_/batch          many operations in one request
        POST   /clear            delete everything
        GET    /_/keys           list; ?prefix= &limit= &cursor= &values=true &from= &to= &reverse=true &count=true
        POST   /_/take           ?prefix=: delete the first key, and return it with its value
        GET    /_/backup         entries as records; POST /_/restore takes them
        GET    /_/watch          follow changes; ?prefix= &values=false &snapshot=true
        GET    /_/apps           the applications; /_/apps/{name}/ has the above for the keys of one
        GET    /_/cluster        the nodes and what each knows of the others
        POST   /_/cluster        ?replace=<node>: fill the new disk of a node, and give it its vote
        POST   /_/verify         compare all replicas; ?rate=<MiB/s>
        GET    /_/health/live    /_/health/ready
        GET    /_/metrics        what the node measures, for Prometheus
        GET    /_/ui             the console, for browsers
        GET    /_/docs           all of this in detail; /_/openapi.json for machines


        """);

    public async ValueTask<Problem?> GreetAsync(HttpContext context)
    {
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.ContentLength = Greeting.Length;
        if (context.Request.Method == "GET") await SlowClients.SendAsync(context, Greeting);
        return null;
    }

    public async ValueTask<Problem?> ClusterAsync(HttpContext context)
    {
        var body = JsonBody.Rent();
        var status = StatusFor(context.Features.Get<Grant>());
        JsonSerializer.Serialize(body.Writer, status, StatusJson.Default.ClusterStatus);
        await body.SendAsync(context);
        return null;
    }

    /// <summary>The status names keys that differed between replicas: only those that the caller may read.</summary>
    private ClusterStatus StatusFor(Grant? caller)
    {
        var status = view.Status;
        return caller is { Prefixes.Count: > 0 } && status.Verification is { Found.Count: > 0 } last
            ? status with
            {
                Verification = last with { Found = [.. last.Found.Where(f => caller.Allows(new(Role.Read, f.Key)))] },
            }
            : status;
    }

    public async ValueTask<Problem?> ReplaceAsync(HttpContext context, QueryText query)
    {
        const string Bodiless = "The node goes in the query string, as in ?replace=C: send no body.";
        var named = query.Find("replace");
        if (named.Problem is { } problem) return problem;
        if (!NodeId.TryParse(named.Value, out var node))
            return Problems.BadRequest("Say which node has a new disk: ?replace=C.");
        if (await RequestBody.UnwantedAsync(context, Bodiless) is { } unwanted) return unwanted;
        if (await control.ReplaceDiskAsync(node) is { } refusal) return Problems.NotReplaced(refusal);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    public async ValueTask<Problem?> VerifyAsync(HttpContext context, QueryText query)
    {
        const string Bodiless = "The rate goes in the query string, as in ?rate=32: send no body.";
        var asked = query.Find("rate");
        if (asked.Problem is { } problem) return problem;
        if (!TryParseRate(asked.Value, out var rate))
            return Problems.BadRequest($"The rate is a number of MiB per second from 1 to {FastestVerification}.");
        if (await RequestBody.UnwantedAsync(context, Bodiless) is { } unwanted) return unwanted;
        if (control.Verify(rate * 1024L * 1024) is { } refusal) return Problems.NotVerified(refusal);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private static bool TryParseRate(string? text, out int rate)
    {
        rate = DefaultVerification;
        return text is null
            || (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out rate)
                && rate is >= 1 and <= FastestVerification);
    }

    public ValueTask<Problem?> LiveAsync(HttpContext context) => HealthyAsync(context, "live");

    public ValueTask<Problem?> ReadyAsync(HttpContext context) =>
        !view.IsReady && view.Status is { Ready: false, Problem: var reason }
            ? new(ResultMap.NotReady(reason))
            : HealthyAsync(context, "ready");

    public static async ValueTask<Problem?> HealthyAsync(HttpContext context, string status)
    {
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        body.Writer.WriteString("status"u8, status);
        body.Writer.WriteEndObject();
        await body.SendAsync(context);
        return null;
    }
}

/// <summary>What an operator may ask of the cluster, through any node.</summary>
public interface IClusterControl
{
    /// <summary>Starts to replace the disk of a node by the empty one that it was started with.</summary>
    /// <returns>Why not, for the operator; null when it has started, or had started before.</returns>
    Task<string?> ReplaceDiskAsync(NodeId node);

    /// <summary>
    /// Begins to compare all replicas, which each read at most so many bytes per second. The status of this node shows
    /// the progress and the result.
    /// </summary>
    /// <returns>Why not, for the operator; null when a comparison is in progress.</returns>
    string? Verify(long bytesPerSecond);
}

/// <summary>The metrics of the node. The host registers it, unless they are turned off.</summary>
public interface IMetricsText
{
    /// <summary>
    /// Answers with all current values, in the text format of Prometheus. One answer at a time is written.
    /// </summary>
    Task WriteAsync(HttpContext context);
}

internal sealed class MetricsEndpoint(IMetricsText? metrics = null)
{
    public async ValueTask<Problem?> AnswerAsync(HttpContext context)
    {
        if (metrics is null) return Problems.NoMetrics();
        // A client that does not read must not hold up the next one.
        var (text, body) = (new MemoryStream(), context.Response.Body);
        context.Response.Body = text;
        try
        {
            await metrics.WriteAsync(context);
        }
        finally
        {
            context.Response.Body = body;
        }
        await SlowClients.SendAsync(context, text.GetBuffer().AsMemory(0, (int)text.Length));
        return null;
    }
}
