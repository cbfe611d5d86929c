using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace OrleansKv.Client;

/// <summary>
/// The one place that decides whether an answer is from a node of the store. At the address of a node there may be a
/// proxy, a sign-in page or another program, and their answers say nothing about keys.
/// </summary>
/// <remarks>
/// Errors of nodes have a problem type of the store. Successes are recognized by what nodes have always sent: the
/// revision in an ETag, or JSON of the documented form. A proxy may weaken an ETag, or drop it with other headers.
/// </remarks>
internal static class AnswerOrigin
{
    /// <summary>The header that identifies a response without a body as a node's.</summary>
    private const string Mark = "Served-By";

    private const string Store = "OrleansKv";

    private static readonly JsonReaderOptions Deep = new() { MaxDepth = ValueJson.Deep.MaxDepth };

    public static bool Has(KvRequest request, KvReply reply) => reply.Status switch
    {
        _ when reply.Location is not null => false, // nodes do not redirect
        >= 400 => ProblemText.TypeOf(reply.Body) is not null,
        200 or 201 or 204 when reply.Body.IsEmpty && !request.IsRaw => reply.IsMarked,
        200 or 201 => IsForm(request, reply),
        _ => false,
    };

    /// <summary>
    /// Whether an unrecognized response may still be from a node, so that a probe request must decide. A proxy may
    /// have dropped or replaced the headers that identify it.
    /// </summary>
    public static bool MayHave(KvRequest request, KvReply reply) => reply switch
    {
        { Location: not null } => false,
        { Status: 200, Revision: not null } => request.IsRaw,
        { Status: 201 or 204, Body.IsEmpty: true } => request.Method == HttpMethod.Delete
            || (request.Method == HttpMethod.Post
                && request.PathAndQuery.Split('?')[0] is "/clear" or "/_/cluster" or "/_/verify" or "/_/tokens"
                    or "/_/claim" or "/_/ack" or "/_/nack" or "/_/extend" or "/_/dead/retry"),
        _ => false,
    };

    /// <summary>
    /// Builds a read-only probe to which every node sends a recognizable response, if only an error. It uses the path
    /// of the original request, because a proxy may route each path to a different program.
    /// </summary>
    public static KvRequest Question(KvRequest request)
    {
        var path = request.PathAndQuery.Split('?')[0];
        return new(HttpMethod.Get, path + "?consistency=local");
    }

    /// <summary>Whether the response opens the event stream of a watch.</summary>
    public static bool IsWatch(HttpResponseMessage response) =>
        (int)response.StatusCode == 200
        && response.Content.Headers.ContentType?.MediaType == "text/event-stream";

    /// <summary>
    /// Whether a watch event has the fields that nodes send for its type. Other types need only be objects.
    /// </summary>
    public static bool IsEvent(string type, JsonElement data) => type switch
    {
        "put" or "delete" or "expire" or "gap" =>
            HasMember(data, "key", JsonValueKind.String) && HasMember(data, "revision", JsonValueKind.Number),
        "clear" => HasMember(data, "epoch", JsonValueKind.Number),
        _ => data.ValueKind == JsonValueKind.Object,
    };

    /// <summary>Whether the response has headers, other than the ETag, that identify it as a node's.</summary>
    public static bool AreMarked(HttpResponseHeaders headers)
    {
        return Are(Mark, Store)
            || Are("Confirmed", "false")
            || (Are("Content-Security-Policy", "sandbox") && Are("X-Content-Type-Options", "nosniff"));

        bool Are(string name, string value) =>
            headers.NonValidated.TryGetValues(name, out var found)
            && found.ToString().Equals(value, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>The revision in an ETag, strong or weak; null if it is not one of this store.</summary>
    public static long? RevisionIn(ReadOnlySpan<char> tag)
    {
        if (tag.StartsWith("W/")) tag = tag[2..];
        return tag is ['"', >= '1' and <= '9', .., '"']
            && long.TryParse(tag[1..^1], NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
                ? revision
                : null;
    }

    /// <summary>
    /// Whether the content is HTML. Web servers use numeric ETags too, so for HTML an ETag alone does not prove that a
    /// node sent it.
    /// </summary>
    private static bool IsPage(string? contentType) =>
        contentType?.StartsWith("text/html", StringComparison.OrdinalIgnoreCase) == true;

    private static bool IsForm(KvRequest request, KvReply reply)
    {
        var body = reply.Body.Span;
        var text = JsonTokenType.String;
        return request.PathAndQuery.Split('?')[0] switch
        {
            _ when request.IsRaw => reply.IsMarked || (reply.Revision is not null && !IsPage(reply.ContentType)),
            _ when request.IsAnswer is { } isAnswer => isAnswer(body),
            "/_/batch" => HasResults(reply.Body, request.Operations),
            "/_/txn" => Has(body, ("succeeded", JsonTokenType.None), ("results", JsonTokenType.StartArray)),
            "/_/keys" => Has(body, ("keys", JsonTokenType.StartArray), ("cursor", JsonTokenType.None)),
            "/_/folder" => Has(body, ("entries", JsonTokenType.StartArray), ("cursor", JsonTokenType.None)),
            "/_/delete" => Has(body, ("deleted", JsonTokenType.Number), ("cursor", JsonTokenType.None)),
            "/_/history" or "/_/histories" when request.Method == HttpMethod.Delete =>
                Has(body, ("purged", JsonTokenType.Number), ("cursor", JsonTokenType.None)),
            "/_/history" => Has(body, ("revisions", JsonTokenType.StartArray), ("cut", text)),
            "/_/histories" => Has(body, ("histories", JsonTokenType.StartArray), ("cursor", JsonTokenType.None)),
            "/_/history/policies" => Has(body, ("policies", JsonTokenType.StartArray)),
            "/_/push" => Has(body, ("key", text), ("position", JsonTokenType.Number)),
            "/_/claim" => Has(body, ("key", text), ("attempt", JsonTokenType.Number), ("receipt", text)),
            "/_/queue" => Has(body, ("due", JsonTokenType.Number), ("oldestDueAge", JsonTokenType.None)),
            "/_/dead" => Has(body, ("jobs", JsonTokenType.StartArray), ("cursor", JsonTokenType.None)),
            "/_/cluster" => Has(body, ("node", text), ("nodes", JsonTokenType.StartArray)),
            "/_/apps" => Has(body, ("applications", JsonTokenType.StartArray)),
            "/_/tokens" => Has(body, ("tokens", JsonTokenType.StartArray)),
            "/_/health/ready" => Has(body, ("status", text)) && body.IndexOf("\"ready\""u8) > 0,
            "/_/floor" => Has(body, ("cursor", JsonTokenType.None)),
            "/_/restore" => Has(body, ("restored", JsonTokenType.Number), ("existing", JsonTokenType.Number)),
            "/_/restores" => Has(body, ("unfinished", JsonTokenType.StartArray)),
            _ => Has(body, ("key", text), ("revision", JsonTokenType.Number)),
        };
    }

    /// <summary>
    /// Whether the body is one complete JSON object with these properties. The type None matches any type.
    /// </summary>
    private static bool Has(ReadOnlySpan<byte> body, params ReadOnlySpan<(string Name, JsonTokenType Type)> members)
    {
        var reader = new Utf8JsonReader(body, Deep);
        var found = 0;
        try
        {
            if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return false;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                JsonTokenType? wanted = null;
                foreach (var (name, type) in members)
                    if (reader.ValueTextEquals(name)) wanted = type;
                reader.Read();
                if (wanted == JsonTokenType.None || reader.TokenType == wanted) found++;
                reader.Skip();
            }
            return found == members.Length && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Whether there is a result with a status for each operation.</summary>
    private static bool HasResults(ReadOnlyMemory<byte> body, int operations)
    {
        try
        {
            using var document = JsonDocument.Parse(body, ValueJson.Deep);
            if (!HasMember(document.RootElement, "results", JsonValueKind.Array)) return false;
            var results = document.RootElement.GetProperty("results"u8);
            return results.GetArrayLength() == operations
                && results.EnumerateArray().All(result =>
                    HasMember(result, "status", JsonValueKind.Number)
                    && result.GetProperty("status"u8).TryGetInt32(out _));
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool HasMember(JsonElement holder, string name, JsonValueKind kind) =>
        holder.ValueKind == JsonValueKind.Object && holder.TryGetProperty(name, out var member)
        && member.ValueKind == kind;
}

/// <summary>Describes, for error messages, a response that did not come from a node.</summary>
internal static partial class ForeignAnswer
{
    /// <summary>The most characters that are quoted: enough to recognize a page or a program.</summary>
    private const int MaxLength = 80;

    /// <summary>How many bytes at the start of a response are searched for an HTML title.</summary>
    private const int Searched = 16 * 1024;

    /// <summary>
    /// Builds an error message with the server's address and a summary of its response, including the target of a
    /// redirect.
    /// </summary>
    public static string Describe(KvReply reply) =>
        reply.Status == 404 && Ascii.Equals(reply.Body.Span, ReplicaPort.Answer)
            ? $"{reply.Server.Address} is the replica port of a node, and a client needs its HTTP port (for a store "
                + "inside silos, their option HttpPort)"
            : $"{reply.Server.Name} sent a response that is not from an OrleansKv node"
                + $" ({reply.Server.Address} {AnswerOf(reply)})";

    private static string AnswerOf(KvReply reply)
    {
        if (reply.Location is { } target) return $"redirects to {target}";
        var text = Encoding.UTF8.GetString(reply.Body.Span[..Math.Min(reply.Body.Length, Searched)]);
        var what = reply.Body.IsEmpty ? "without a body"
            : Title().Match(text) is { Success: true } page
                ? $"with the page '{Short(WebUtility.HtmlDecode(page.Groups[1].Value))}'"
            : $"with '{Short(text)}'";
        return $"answered {reply.Status} {what}";
    }

    /// <summary>Collapses text to one line, and truncates it for quoting.</summary>
    private static string Short(string text)
    {
        var line = Blanks().Replace(text, " ").Trim();
        return line.Length <= MaxLength ? line : line[..MaxLength] + "...";
    }

    [GeneratedRegex("<title[^>]*>([^<]*)</title>", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Title();

    [GeneratedRegex(@"[\s\p{C}]+")]
    private static partial Regex Blanks();
}
