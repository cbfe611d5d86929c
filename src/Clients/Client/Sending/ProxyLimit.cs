using System.Text;
using System.Text.Json.Nodes;

namespace OrleansKv.Client;

/// <summary>
/// Recognizes that a proxy rejected a request as too large. Unlike other proxy errors, this one is final: no node got
/// the whole request, and a retry would be just as large.
/// </summary>
internal static class ProxyLimit
{
    private const string Type = "proxy-limit";

    /// <summary>
    /// Whether a proxy rejected the request body as too large, so that a smaller one might get through.
    /// </summary>
    public static bool RefusedBody(KvReply reply) => reply.Status == 413 && ProblemText.TypeOf(reply.Body) == Type;

    /// <param name="foreign">An answer that is not from a node.</param>
    /// <returns>The refusal in the form of a node's problem; null if the answer is something else.</returns>
    public static KvReply? RefusalIn(KvRequest request, KvReply foreign)
    {
        var detail = foreign.Status switch
        {
            413 when request.Body is { Length: > 0 and var bytes } =>
                $"A proxy at {foreign.Server.Address} refused the request, because its {bytes:N0} bytes exceed the "
                + "proxy's limit for a body. Raise that limit: client_max_body_size in nginx.",
            414 or 431 =>
                $"The URL or the headers of the request are too long for {foreign.Server.Address}. If that is a proxy, "
                + "raise its limit: large_client_header_buffers in nginx.",
            _ => null,
        };
        if (detail is null) return null;
        var problem = new JsonObject { ["type"] = ProblemText.TypePrefix + Type, ["detail"] = detail };
        return foreign with { Body = Encoding.UTF8.GetBytes(problem.ToJsonString()), Revision = null };
    }
}
