using System.Collections.Frozen;
using System.Diagnostics;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using OpenTelemetry.Trace;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Silo.Telemetry;

/// <summary>Configures which spans of a node are collected.</summary>
internal static class TracePipeline
{
    private const string SamplerVariable = "OTEL_TRACES_SAMPLER";

    /// <summary>The fraction of requests that are sampled if their client sends no trace context.</summary>
    private const double OfUntraced = 0.01;

    /// <summary>
    /// Adds the node's trace sources. By default a request is sampled if its client's trace is; OTEL_TRACES_SAMPLER
    /// overrides that.
    /// </summary>
    public static TracerProviderBuilder AddNode(this TracerProviderBuilder traces)
    {
        traces.AddSource(NodeTraces.SourceName, "Microsoft.AspNetCore");
        return string.IsNullOrEmpty(Environment.GetEnvironmentVariable(SamplerVariable))
            ? traces.SetSampler(new ParentBasedSampler(new TraceIdRatioBasedSampler(OfUntraced)))
            : traces;
    }
}

/// <summary>
/// Names the framework's span of a request by OpenTelemetry's conventions for HTTP servers. The path is left out,
/// because it would reveal the key.
/// </summary>
internal sealed class HttpSpans : IStartupFilter
{
    /// <summary>
    /// The HTTP methods that OpenTelemetry's conventions know. Others get a generic name, so that clients cannot create
    /// unlimited span names.
    /// </summary>
    private static readonly FrozenSet<string> Methods = FrozenSet.Create(
        "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "QUERY", "TRACE");

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        app.Use(following => context =>
            Activity.Current is { Recorded: true } span ? NameAsync(span, context, following) : following(context));
        next(app);
    };

    private static async Task NameAsync(Activity span, HttpContext context, RequestDelegate next)
    {
        var method = context.Request.Method;
        var isKnown = Methods.Contains(method);
        span.DisplayName = isKnown ? method : "HTTP";
        span.SetTag("http.request.method", isKnown ? method : "_OTHER");
        span.SetTag("url.scheme", context.Request.Scheme);
        try
        {
            await next(context);
        }
        catch (Exception e)
        {
            Fail(span, e.GetType().FullName!);
            throw;
        }
        var status = context.Response.StatusCode;
        span.SetTag("http.response.status_code", status);
        if (status >= StatusCodes.Status500InternalServerError)
            Fail(span, status.ToString(CultureInfo.InvariantCulture));
    }

    private static void Fail(Activity span, string type) =>
        span.SetTag("error.type", type).SetStatus(ActivityStatusCode.Error);
}
