using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Console;

/// <summary>Serves the web console at /_/ui, and the endpoints that only the console uses.</summary>
internal sealed class ConsoleEndpoint(StatusRelay relay)
{
    private const string Page = "_/ui";
    private const string Folder = Page + "/";
    private const string Nodes = Folder + "nodes/";

    /// <summary>
    /// The console's Content-Security-Policy. Only this node's scripts run, and they cannot turn text into markup, so a
    /// stored key or value is never executed.
    /// </summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private static readonly Dictionary<string, PageFile> Files = PageFile.LoadAll();

    /// <summary>The URL paths of the console's page and its static files.</summary>
    public static IEnumerable<string> Paths => [Page, Folder, .. Files.Keys.Select(name => Folder + name)];

    /// <summary>Handles the paths below /_/ui/ that are not files: relays a node's status, or answers 404.</summary>
    public ValueTask<Problem?> RelayAsync(ApiRequest request) =>
        request.Path.StartsWith(Nodes, StringComparison.Ordinal)
            ? relay.AnswerAsync(request.Context, request.Path[Nodes.Length..])
            : new(Problems.Reserved(request.Path));

    /// <summary>
    /// Serves a file of the console. Browsers must revalidate it each time, because the node may have been upgraded.
    /// </summary>
    public static async ValueTask<Problem?> SendAsync(ApiRequest request)
    {
        var (context, response) = (request.Context, request.Context.Response);
        if (request.Path == Folder)
        {
            response.Redirect("/" + Page, permanent: false, preserveMethod: true);
            return null;
        }
        var file = Files[request.Path == Page ? "index.html" : request.Path[Folder.Length..]];
        response.Headers.ETag = file.Tag.ToString();
        response.Headers.CacheControl = "no-cache";
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        if (context.Request.GetTypedHeaders().IfNoneMatch.Any(IsTheSame))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return null;
        }
        response.ContentType = file.MediaType;
        response.ContentLength = file.Content.Length;
        if (context.Request.Method == "GET") await SlowClients.SendAsync(context, file.Content);
        return null;

        bool IsTheSame(EntityTagHeaderValue known) =>
            known.Equals(EntityTagHeaderValue.Any) || known.Compare(file.Tag, useStrongComparison: false);
    }
}

/// <summary>A static file of the console, embedded from the Page folder and served unmodified.</summary>
internal sealed record PageFile(byte[] Content, string MediaType, EntityTagHeaderValue Tag)
{
    private const string Prefix = "console/";

    /// <returns>Every file by its name.</returns>
    public static Dictionary<string, PageFile> LoadAll() => typeof(PageFile).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToDictionary(name => name[Prefix.Length..], Load, StringComparer.Ordinal);

    private static PageFile Load(string resource)
    {
        using var stream = typeof(PageFile).Assembly.GetManifestResourceStream(resource)!;
        var content = new byte[stream.Length];
        stream.ReadExactly(content);
        var hash = Convert.ToHexStringLower(SHA256.HashData(content).AsSpan(0, 8));
        return new(content, MediaTypeOf(Path.GetExtension(resource)), new($"\"{hash}\""));
    }

    private static string MediaTypeOf(string extension) => extension switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => throw new InvalidOperationException($"A file of the console ends with {extension}: give it a media type."),
    };
}
