using System.Text;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Docs;

/// <summary>Serves the OpenAPI document: as JSON at /_/openapi.json, and as an HTML page.</summary>
internal sealed class DocsEndpoint
{
    private static readonly byte[] Document = Load();

    private readonly Lazy<string> _page = new(() => DocsPage.Of(Document));

    public static ValueTask<Problem?> DocumentAsync(ApiRequest request) =>
        SendAsync(request.Context, "application/json", Document);

    /// <summary>
    /// Serves the API reference as a self-contained HTML page, whose security policy forbids loading anything else.
    /// </summary>
    public ValueTask<Problem?> PageAsync(ApiRequest request)
    {
        request.Context.Response.Headers.ContentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'";
        var asked = request.Context.Request;
        var page = DocsPage.ForNode(_page.Value, asked.Host.Value ?? "", asked.IsHttps);
        return SendAsync(request.Context, "text/html; charset=utf-8", Encoding.UTF8.GetBytes(page));
    }

    private static async ValueTask<Problem?> SendAsync(HttpContext context, string mediaType, byte[] body)
    {
        var response = context.Response;
        response.ContentType = mediaType;
        response.ContentLength = body.Length;
        response.Headers.XContentTypeOptions = "nosniff";
        if (context.Request.Method == "GET")
            await SlowClients.SendAsync(context, body);
        return null;
    }

    private static byte[] Load()
    {
        using var stream = typeof(DocsEndpoint).Assembly.GetManifestResourceStream("openapi.json")!;
        using var copy = new MemoryStream();
        stream.CopyTo(copy);
        return copy.ToArray();
    }
}
