using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Api.Backups;
using OrleansKv.Api.Batches;
using OrleansKv.Api.Console;
using OrleansKv.Api.Docs;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Listing;
using OrleansKv.Api.Security;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api;

/// <summary>Dispatches requests by method and raw target.</summary>
internal sealed class Router(
    KeyEndpoint keys, ListEndpoint listing, WatchEndpoint watch, NodeEndpoint node, WriteEndpoint writes,
    BatchEndpoint batches, BackupEndpoint backups, DocsEndpoint docs, ConsoleEndpoint console, Admission admission,
    AllowedHosts hosts, Gate gate, TokenEndpoint tokens, MetricsEndpoint metrics, TakeEndpoint takes,
    ApplicationEndpoint applications)
{
    private const string ReadOnly = "GET, HEAD";
    private const string Clear = "clear";

    /// <returns>Null if the request was answered.</returns>
    public ValueTask<Problem?> AnswerAsync(HttpContext context)
    {
        var request = context.Request;
        var host = request.Headers.Host.ToString();
        if (!hosts.Contains(host)) return new(Problems.WrongHost(new HostString(host).Host));
        if (IsChange(request.Method) && CrossSite.ProblemOf(request.Headers, hosts) is { } foreign) return new(foreign);
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, out var target))
            return new(Problems.BadRequest("The request target must be a path such as /my-key."));
        switch (PercentCoding.TryDecode(target.Path, Limits.KeyBytes, plusIsSpace: false, out var name))
        {
            case Decoding.TooLong:
                return new(Problems.NotAKey(KeyError.TooLong));
            case not Decoding.Done:
                return new(Problems.BadRequest("The path is not percent-encoded UTF-8."));
        }
        if (!Applications.Contain(name)) return AdmitAsync(context, null, name, target.Query);
        return Applications.TrySplit(name, out var application, out var rest)
            ? AdmitAsync(context, application, rest, target.Query)
            : new(Problems.NoApplication(name));
    }

    /// <summary>The one step between a request and its endpoint: who may ask, and whether the node has room.</summary>
    /// <param name="application">Whose keys the request names; null: those of clients.</param>
    private async ValueTask<Problem?> AdmitAsync(HttpContext context, string? application, string name, QueryText query)
    {
        if (await gate.RefuseAsync(context, name, query, application) is { } refusal) return refusal;
        var isAlwaysAdmitted = application is null ? IsAlwaysAdmitted(name) : name == "_/watch";
        var admitted = isAlwaysAdmitted ? default : admission.Enter(context);
        if (admitted.Problem is { } problem) return problem;
        using (admitted.Value)
            return await (application is null
                ? AnswerAsync(context, name, query)
                : applications.AnswerAsync(context, application, name, query));
    }

    /// <summary>
    /// Requests about the node itself are admitted even when it is overloaded. Watches are counted separately.
    /// </summary>
    private static bool IsAlwaysAdmitted(string name) =>
        name is "_/health/live" or "_/health/ready" or "_/cluster" or "_/verify" or "_/watch" or "_/docs"
            or "_/openapi.json" or "_/tokens" or "_/metrics" or ""
            || ConsoleEndpoint.HasFile(name);

    private ValueTask<Problem?> AnswerAsync(HttpContext context, string name, QueryText query)
    {
        var method = context.Request.Method;
        var isRead = method is "GET" or "HEAD";
        return name switch
        {
            Clear when method == "POST" && !query.Has(WriteEndpoint.Op) =>
                writes.ClearAsync(context, query),
            "_/batch" when method == "POST" => batches.AnswerAsync(context),
            "_/batch" => new(Problems.NotAllowed(method, "POST")),
            "_/take" => method == "POST" ? takes.AnswerAsync(context, query) : new(Problems.NotAllowed(method, "POST")),
            "_/backup" when isRead => backups.PageAsync(context, query),
            "_/restore" when method == "POST" => backups.RestoreAsync(context),
            "_/restore" => new(Problems.NotAllowed(method, "POST")),
            "_/apps" => isRead ? applications.ListAsync(context) : NotRead(method),
            "_/key" => keys.AnswerNamedAsync(context, query),
            "" when isRead => node.GreetAsync(context),
            "_/keys" when isRead => listing.AnswerAsync(context, query),
            "_/watch" when isRead => watch.AnswerAsync(context, query),
            "_/cluster" when isRead => node.ClusterAsync(context),
            "_/cluster" when method == "POST" => node.ReplaceAsync(context, query),
            "_/cluster" => new(Problems.NotAllowed(method, "GET, HEAD, POST")),
            "_/metrics" => isRead ? metrics.AnswerAsync(context) : NotRead(method),
            "_/tokens" => tokens.AnswerAsync(context, query),
            "_/verify" when method == "POST" => node.VerifyAsync(context, query),
            "_/verify" => new(Problems.NotAllowed(method, "POST")),
            "_/health/live" when isRead => node.LiveAsync(context),
            "_/health/ready" when isRead => node.ReadyAsync(context),
            "_/openapi.json" when isRead => docs.DocumentAsync(context),
            "_/docs" when isRead => docs.PageAsync(context),
            "_/openapi.json" or "_/docs" => NotRead(method),
            _ when ConsoleEndpoint.Has(name) =>
                isRead ? console.AnswerAsync(context, name) : NotRead(method),
            "_/keys" or "_/backup" or "_/watch" => NotRead(method),
            "_/health/live" or "_/health/ready" => NotRead(method),
            "" when method is not ("PUT" or "DELETE") => NotRead(method),
            ['_', '/', ..] => keys.AnswerReservedAsync(context, name, query),
            _ => keys.AnswerAsync(context, name, query),
        };
    }

    private static bool IsChange(string method) => method is "PUT" or "DELETE" or "POST";

    private static ValueTask<Problem?> NotRead(string method) => new(Problems.NotAllowed(method, ReadOnly));
}
