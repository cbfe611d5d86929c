using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using OrleansKv.Api.Security;

namespace OrleansKv.Api;

/// <summary>
/// Authorizes and admits each HTTP request, dispatches it to its route's handler, and turns every failure into an error
/// response.
/// </summary>
internal sealed class Router(Routes routes, AllowedHosts hosts, Gate gate, StoreEngine engine, ILoggerFactory logs)
{
    private static readonly FrontEndRules Rules = new() { HasNodeLimits = true };

    private readonly ILogger _log = logs.CreateLogger("OrleansKv.Api");

    public async Task AnswerAsync(HttpContext context)
    {
        HideKey(context);
        var heads = context.Features.Get<RequestHeads>();
        try
        {
            var admitted = heads?.TryBeginRequest(context) is false ? Problems.Overloaded() : await AdmitAsync(context);
            var problem = admitted.Problem;
            if (admitted.Value is { } request)
                using (request.Caller.Reservation)
                    problem = await UnusedInput.ProblemOfAsync(request) ?? await request.Route.Handler(request);
            if (problem?.Name == "overloaded") engine.Admission.CountRefused();
            if (problem is not null) await problem.WriteAsync(context);
            // Without a body, nothing else shows a client that a node answered, and not a proxy.
            else if (!context.Response.HasStarted) context.Response.Headers["Served-By"] = "OrleansKv";
        }
        catch (Exception error)
        {
            await FailAsync(context, error);
        }
        finally
        {
            heads?.EndRequest();
        }
    }

    /// <summary>Removes the address from the framework's span of the request, because keys may be secret.</summary>
    internal static void HideKey(HttpContext context) =>
        context.Features.Get<IHttpActivityFeature>()?.Activity.SetTag("url.path", null).SetTag("url.query", null);

    private async ValueTask<Parsed<ApiRequest>> AdmitAsync(HttpContext context)
    {
        var arrival = Arrival.Now(engine.Time);
        var target = TargetOf(context);
        if (target.Problem is { } noTarget) return ProblemOfOrigin(context.Request) ?? noTarget;
        var (application, path, query) = target.Value;
        var route = routes.Find(context.Request.Method, path, query, application is not null);
        if (route is { Keys: KeysIn.PrefixParameter, TakesPattern: false } && query.Find("prefix").Value is [.., '*'])
            context.Response.Headers["Prefix-Warning"] = "The final * is part of the prefix, and is not a wildcard.";
        if (ProblemOfOrigin(context.Request) is { } foreign) return foreign;
        if (!route.IsMonitoring) engine.Admission.CountServed();

        // Before the token is checked: another cluster would reject that too, and hide the cause.
        if (!route.IsMonitoring && context.Request.Headers.TryGetValue(DataIdHeader.Name, out var expected)
            && await CheckDataIdAsync(context, expected.ToString(), application) is { } different)
            return different;
        var grant = await gate.AuthorizeAsync(context, route, path, query, application);
        if (grant.Problem is { } refusal) return refusal;
        var client = new ClientId(context.Connection.RemoteIpAddress, grant.Value!.Holder);
        var key = KeyOf(route, path, query);
        var room = route.IsAlwaysAdmitted ? default : engine.Admission.Enter(context, client, key);
        var caller = new Caller(grant.Value!, Rules)
        {
            Application = application,
            Address = client.Address,
            Arrival = arrival,
            Reservation = room.Value,
        };
        // Any other method gets a 405 and changes nothing, such as the OPTIONS of a balancer's health check.
        if (route.Role == Role.Admin && MayChange(context.Request) && route.Takes(context.Request.Method))
            caller = Audited(caller, context, route);
        if (room.Problem is { } noRoom) return noRoom;
        return new ApiRequest(context, route, path, query, caller);
    }

    /// <summary>Tells a new client the id of the data, or checks the id that a client sends (rule R177).</summary>
    private async ValueTask<Problem?> CheckDataIdAsync(HttpContext context, string sent, string? application)
    {
        if (sent == DataIdHeader.Ask)
        {
            context.Response.Headers[DataIdHeader.Name] = engine.PreferredDataId(application)?.ToString("N");
            return null;
        }
        if (!Guid.TryParseExact(sent, "N", out var expected))
            return Problems.BadRequest($"The header {DataIdHeader.Name} must be '?', or the id that a node has sent.");
        return await engine.CheckDataIdAsync(expected, application) is { } refusal ? Problems.Of(refusal) : null;
    }

    /// <summary>
    /// Writes the request to the audit log as it was sent. That includes changes of the voters and comparisons of the
    /// replicas, which do not pass through the engine.
    /// </summary>
    private Caller Audited(Caller caller, HttpContext context, Route route)
    {
        var (address, method) = (context.Connection.RemoteIpAddress, context.Request.Method);
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        return engine.Audit.Record(
            caller, (log, holder) => Log.Requested(log, holder, address, method, target),
            route.ComesInRuns ? route.Path : null);
    }

    /// <returns>Null if the request is not for a single key.</returns>
    private static string? KeyOf(Route route, string path, QueryText query) => route.Keys switch
    {
        KeysIn.Path => path,
        KeysIn.NameParameter => query.Find("name").Value,
        _ => null,
    };

    private static bool MayChange(HttpRequest request) => request.Method is "PUT" or "DELETE" or "POST";

    private Problem? ProblemOfOrigin(HttpRequest request)
    {
        var host = request.Headers.Host.ToString();
        if (!hosts.Contains(host)) return Problems.WrongHost(new HostString(host).Host);
        return MayChange(request) ? CrossSite.ProblemOf(request.Headers, hosts) : null;
    }

    /// <summary>Splits the raw request target into application, path and query.</summary>
    private static Parsed<(string? Application, string Path, QueryText Query)> TargetOf(HttpContext context)
    {
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, out var target))
            return Problems.BadRequest("The request target must be a path such as /my-key.");
        switch (PercentCoding.TryDecode(target.Path, Limits.KeyBytes, plusIsSpace: false, out var path))
        {
            case Decoding.TooLong:
                return Problems.Of(new Refusal.NotAKey("", KeyError.TooLong));
            case not Decoding.Done:
                return Problems.BadRequest("The path is not percent-encoded UTF-8.");
        }
        return Applications.TrySplit(path, out var application, out var rest) || !Applications.Contain(path)
            ? (application, rest, target.Query)
            : Problems.NoApplication(path);
    }

    private ValueTask FailAsync(HttpContext context, Exception error)
    {
        var isGone = error is ClientGoneException || context.RequestAborted.IsCancellationRequested;
        if (!isGone && error is not (BadHttpRequestException or NoRoomException))
            Log.RequestFailed(_log, error, context.Request.Method, context.TraceIdentifier);
        // A partial response cannot be recalled. Abort the connection, so that the client does not take it as complete.
        if (isGone || context.Response.HasStarted)
        {
            context.Abort();
            return default;
        }
        context.Response.Clear();
        var problem = error switch
        {
            BadHttpRequestException broken => Problems.Broken(broken),
            NoRoomException => Problems.Overloaded(),
            _ => Problems.Internal(context.TraceIdentifier),
        };
        return problem.WriteAsync(context);
    }
}
