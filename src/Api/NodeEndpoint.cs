using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Keys;

namespace OrleansKv.Api;

/// <summary>
/// Handles the requests about the node and its cluster: the usage text, status, health checks and administration.
/// </summary>
internal sealed class NodeEndpoint(IClusterView view, IClusterControl control, StoreEngine engine)
{
    public const string Live = "_/health/live";

    /// <summary>
    /// The default rate, in MiB per second, at which each replica reads while the replicas are compared.
    /// </summary>
    private const int DefaultVerification = 32;
    private const int FastestVerification = 1024;

    private static readonly byte[] Greeting = Encoding.UTF8.GetBytes($$"""
        OrleansKv, a distributed key-value store.

        PUT    /{key}            set: {"value": <any JSON>} or any bytes; ?ttl=<seconds>
        GET    /{key}            read; add ?raw for the bytes as they were stored
        DELETE /{key}            delete
        POST   /{key}?op=        {{WriteEndpoint.Posted}}; &by= &ttl=
        POST   /_/batch          many operations in one request
        POST   /_/txn            compare keys, then change several atomically
        POST   /clear            delete everything
        GET    /_/keys           list; ?prefix= &limit= &cursor= &values=true &from= &to= &reverse=true &count=true
        GET    /_/folder         one level; ?prefix= &sizes=true, or &contains= to find keys
        POST   /_/delete         delete by ?prefix= &from= &to=; repeat with &cursor=
        POST   /_/push           ?prefix=: store the body under the next numbered key
        POST   /_/take           ?prefix=: delete the first key, and return it with its value
        GET    /_/backup         entries as records; POST /_/restore takes them
        GET    /_/watch          follow changes; ?prefix= &values=false &snapshot=true
        GET    /_/apps           the applications; /_/apps/{name}/ has the above for the keys of one
        GET    /_/cluster        the nodes and what each knows of the others
        POST   /_/cluster        change the voters: ?add=<nodes> &remove=<nodes>, ?replace=<node> or ?cancel
        POST   /_/verify         compare all replicas; ?rate=<MiB/s>
        GET    /_/health/live    /_/health/ready
        GET    /_/metrics        what the node measures, for Prometheus
        GET    /_/ui             the console, for browsers
        GET    /_/docs           all of this in detail; /_/openapi.json for machines


        """);

    public static async ValueTask<Problem?> GreetAsync(ApiRequest request)
    {
        var context = request.Context;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.ContentLength = Greeting.Length;
        if (context.Request.Method == "GET") await SlowClients.SendAsync(context, Greeting);
        return null;
    }

    public async ValueTask<Problem?> ClusterAsync(ApiRequest request)
    {
        var body = JsonBody.Rent();
        var status = StatusFor(request.Caller.Grant);
        // Unlike the Date header, this is the median of all clocks, which a node knows only while it reaches a
        // majority.
        if (status.Ready)
            request.Context.Response.Headers[ReadEndpoint.StoreTime] = $"{engine.Time.GetUtcNow().UtcDateTime:O}";
        JsonSerializer.Serialize(body.Writer, status, StatusJson.Default.ClusterStatus);
        await body.SendAsync(request.Context);
        return null;
    }

    /// <summary>Returns the node's status, without the names of keys that the caller may not read.</summary>
    private ClusterStatus StatusFor(Grant caller)
    {
        var status = view.Status with { BusyKeys = engine.Sampler.Busiest(caller) };
        if (status.StuckLock is not null && !caller.Allows(new(Role.Read, "")))
            status = status with { StuckLock = "A transaction keeps a key locked; a token for all keys shows which" };
        return caller is { Prefixes.Count: > 0 } && status.Verification is { Found.Count: > 0 } last
            ? status with { Verification = last with { Found = [.. last.Found.Where(MayRead)] } }
            : status;

        // A difference has the stored name of its key. Those of system and application keys begin with "_/", but a
        // grant for the prefix "_" covers only ordinary keys.
        bool MayRead(KeyDifference found) =>
            Key.TryCreateExisting(found.Key, out _, out _) && caller.Allows(new(Role.Read, found.Key));
    }

    public async ValueTask<Problem?> ChangeAsync(ApiRequest request)
    {
        const string Bodiless = "The nodes go in the query string, as in ?add=D or ?replace=C: send no body.";
        var asked = NodeChangeRequest.Parse(request.Query);
        if (asked.Problem is { } problem) return problem;
        if (await RequestBody.UnwantedAsync(request.Context, Bodiless) is { } unwanted) return unwanted;
        if (ProblemOfCondition(request) is { } outdated) return outdated;
        var failure = await (asked.Value! switch
        {
            { Replace: { } node } => control.ReplaceDiskAsync(node),
            { Add: [], Remove: [] } => control.CancelChangeAsync(),
            var change => control.ChangeNodesAsync(change.Add, change.Remove),
        });
        if (failure is (var reason, IsUndecided: true))
            return ResultMap.ProblemOf(new Outcome.Unknown(reason))! with { Detail = reason };
        if (failure?.Reason is { } refusal)
            return asked.Value!.Replace is null ? Problems.NotChanged(refusal) : Problems.NotReplaced(refusal);
        request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    /// <summary>
    /// Checks the If-Match header of a change of the voters, which names the configuration epoch that the client saw.
    /// It keeps a delayed request from undoing a later change, even if no attempt was answered.
    /// </summary>
    private Problem? ProblemOfCondition(ApiRequest request)
    {
        if (!Preconditions.AreGiven(request.Headers)) return null;
        if (request.Headers is not { IfMatch: [{ } tag], IfNoneMatch: [] } || !EntityTag.TryParse(tag, out var seen))
            return Problems.BadRequest("The condition must be the configurationEpoch of the status: If-Match: \"3\".");
        var epoch = view.Status.ConfigurationEpoch;
        if (epoch <= seen) return null;
        return ResultMap.ProblemOf(new Outcome.ConditionFailed(epoch))! with
        {
            Detail = $"The voters have changed since configuration epoch {seen}; nothing was changed.",
        };
    }

    public async ValueTask<Problem?> VerifyAsync(ApiRequest request)
    {
        var (context, query) = (request.Context, request.Query);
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

    /// <summary>
    /// Handles POST /_/backup, by which a client reports a finished backup. Only the client knows whether the pages
    /// were saved to a file.
    /// </summary>
    public async ValueTask<Problem?> ReportBackupAsync(ApiRequest request)
    {
        const string Usage =
            "POST /_/backup?keys=N reports a backup of N keys as complete. To make a backup, run 'kv backup'.";
        if (!long.TryParse(
            request.Query.Find("keys").Value, NumberStyles.None, CultureInfo.InvariantCulture, out var keys))
            return Problems.BadRequest(Usage);
        if (await RequestBody.UnwantedAsync(request.Context, Usage) is { } unwanted) return unwanted;
        await control.ReportBackupAsync(request.Caller, keys);
        request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private static bool TryParseRate(string? text, out int rate)
    {
        rate = DefaultVerification;
        return text is null
            || (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out rate)
                && rate is >= 1 and <= FastestVerification);
    }

    public static ValueTask<Problem?> LiveAsync(ApiRequest request) => HealthyAsync(request.Context, "live");

    public ValueTask<Problem?> ReadyAsync(ApiRequest request) =>
        !view.IsReady && view.Status is { Ready: false } status
            ? new(ResultMap.NotReady(status.Problem, status.ProblemCode))
            : HealthyAsync(request.Context, "ready");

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
