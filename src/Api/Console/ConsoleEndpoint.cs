using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Console;

/// <summary>GET /_/ui: the console, a page for people, and what only it asks for.</summary>
internal sealed class ConsoleEndpoint(StatusRelay relay)
{
    private const string Page = "_/ui";
    private const string Folder = Page + "/";
    private const string Nodes = Folder + "nodes/";

    /// <summary>
    /// Only files of this node run, and none of them can turn text into markup: a stored key or value is never code.
    /// </summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private static readonly Dictionary<string, PageFile> Files = PageFile.LoadAll();

    /// <summary>The paths of the page and its files.</summary>
    public static IEnumerable<string> Paths => [Page, Folder, .. Files.Keys.Select(name => Folder + name)];

    /// <summary>Any other path below the page.</summary>
    public ValueTask<Problem?> RelayAsync(ApiRequest request) =>
        request.Path.StartsWith(Nodes, StringComparison.Ordinal)
            ? relay.AnswerAsync(request.Context, request.Path[Nodes.Length..])
            : new(Problems.Reserved(request.Path));

    /// <summary>A browser asks each time whether a file has changed: a node may be upgraded at any time.</summary>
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

/// <summary>A file of the console. The files are in the folder Page, and are served as they are there.</summary>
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
