using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Keys;

/// <summary>Handles GET and HEAD requests for a key.</summary>
internal sealed class ReadEndpoint(StoreEngine engine)
{
    private const string Confirmed = "Confirmed";
    private const string ExpiresAt = "Expires-At";
    internal const string StoreTime = "Store-Time";
    private const string Rev = "rev";

    public async ValueTask<Problem?> AnswerAsync(ApiRequest request, Key key)
    {
        var revision = RevisionOf(request.Query);
        if (revision.Problem is { } noRevision) return noRevision;
        var consistency = ConsistencyOf(request.Query);
        if (consistency.Problem is { } unknown) return unknown;
        var raw = request.Query.Flag("raw");
        if (raw.Problem is { } broken) return broken;
        var isLocal = consistency.Value == Consistency.Local;
        if (isLocal && request.Headers.IfMatch.Count != 0)
            return Problems.BadRequest("If-Match is not supported with consistency=local: a local read has no ETag.");
        if (isLocal && revision.Value != 0)
            return Problems.BadRequest("'rev' is not supported with consistency=local: a history needs a majority.");
        if (consistency.Value == Consistency.Settled && revision.Value != 0)
            return Problems.BadRequest(
                "'rev' is not supported with consistency=settled: send the settled read without 'rev', and then read "
                + "the revision.");

        var context = request.Context;
        ReadResult result;
        if (revision.Value == 0)
        {
            var read = await engine.GetAsync(request.Caller, key, consistency.Value, request.Aborted);
            if (read.Refusal is { } refusal) return Problems.Of(refusal);
            result = read.Value;
        }
        else
        {
            var kept = await ReadRevisionAsync(request, key, revision.Value);
            if (kept.Problem is { } notKept) return notKept;
            result = kept.Value!;
        }
        // A cache that guesses a lifetime for an answer would break linearizability. With the ETag it can revalidate
        // stored bytes.
        context.Response.Headers.CacheControl = "no-cache";
        if (isLocal) context.Response.Headers[Confirmed] = "false";
        switch (result)
        {
            case ReadResult.Found { Value: var value } found when !RequestBudget.TryTake(
                context, IsRaw(context, found, raw.Value) ? value.Bytes.Length : JsonBody.BytesOf(value)):
                return Problems.Overloaded();
            case ReadResult.Found { Confirmed: true } found
                when !Preconditions.IsWanted(context.Request.Headers.IfMatch, found.Revision):
                return ResultMap.ProblemOf(new Outcome.ConditionFailed(found.Revision));
            case ReadResult.Found found:
                await SendAsync(context, key, found.Dated(engine.Time), found.Confirmed && !isLocal, raw.Value);
                return null;
            case ReadResult.Absent:
                return Problems.NoSuchKey(key);
            case ReadResult.Unavailable unavailable:
                return ResultMap.Unavailable(unavailable.Reason);
            default:
                throw new InvalidOperationException($"{result} is not the result of a read.");
        }
    }

    private async ValueTask<Parsed<ReadResult.Found>> ReadRevisionAsync(ApiRequest request, Key key, long revision)
    {
        var history = await engine.GetHistoryAsync(request.Caller, key, request.Aborted);
        if (history.Refusal is { } refusal) return Problems.Of(refusal);
        request.Context.Response.Headers.CacheControl = "no-cache";
        return history.Value.Find(revision) is { Value: { } value } kept
            ? new ReadResult.Found(value, revision, kept.ExpiresAt)
            : Problems.NoValueAt(key, revision, history.Value);
    }

    /// <returns>The revision requested by ?rev=, or 0 for the current one, as in etcd.</returns>
    private static Parsed<long> RevisionOf(QueryText query)
    {
        var found = query.Find(Rev);
        if (found.Problem is { } problem) return problem;
        if (found.Value is not { } text) return 0;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? revision
            : Problems.BadRequest("The query parameter 'rev' must be a revision, such as 7.");
    }

    private static Parsed<Consistency> ConsistencyOf(QueryText query)
    {
        var found = query.Find("consistency");
        if (found.Problem is { } problem) return problem;
        return found.Value switch
        {
            null or "linearizable" => Consistency.Linearizable,
            "local" => Consistency.Local,
            "settled" => Consistency.Settled,
            _ => Problems.BadRequest("The consistency must be linearizable (the default), local or settled."),
        };
    }

    private static ValueTask SendAsync(
        HttpContext context, Key key, ReadResult.Found found, bool isConfirmed, bool raw)
    {
        var (request, response) = (context.Request, context.Response);
        response.Headers.Vary = "Accept";
        // Both representations have the same ETag, by which a cache could take one for the other.
        if (!raw) response.Headers.CacheControl = "no-store";
        if (isConfirmed)
        {
            response.Headers.ETag = EntityTag.Of(found.Revision);
            if (Preconditions.IsKnown(request.Headers.IfNoneMatch, found.Revision))
            {
                response.StatusCode = StatusCodes.Status304NotModified;
                return default;
            }
        }
        return IsRaw(context, found, raw)
            ? SendBytesAsync(context, found)
            : SendEnvelopeAsync(context, key, found, isConfirmed);
    }

    private static bool IsRaw(HttpContext context, ReadResult.Found found, bool raw) =>
        raw || Representation.IsRaw(context.Request.Headers.Accept, found.Value.ContentType);

    /// <summary>
    /// Sends the raw value. Stored bytes are untrusted: a browser must neither guess their type nor run them as part of
    /// this site.
    /// </summary>
    private static async ValueTask SendBytesAsync(HttpContext context, ReadResult.Found found)
    {
        var (response, value) = (context.Response, found.Value);
        if (found.ExpiresAt is { } expires)
            response.Headers[ExpiresAt] = expires.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        if (found.StoreTime is { } now)
            response.Headers[StoreTime] = now.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        response.ContentType = MediaTypes.ForHeader(value.ContentType);
        response.ContentLength = value.Bytes.Length;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = "sandbox";
        if (context.Request.Method != "HEAD")
            await SlowClients.SendAsync(context, value.Bytes);
    }

    private static ValueTask SendEnvelopeAsync(
        HttpContext context, Key key, ReadResult.Found found, bool isConfirmed)
    {
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteString("key"u8, key.Text);
        ValueJson.Write(json, found.Value, withType: false);
        json.WriteNumber("revision"u8, found.Revision);
        ValueJson.WriteExpiry(json, found.ExpiresAt);
        if (!isConfirmed) json.WriteBoolean("confirmed"u8, false);
        json.WriteEndObject();
        return body.SendAsync(context);
    }
}

/// <summary>
/// Negotiates whether a read returns the value wrapped in JSON (the envelope) or as its stored bytes.
/// </summary>
internal static class Representation
{
    private static readonly MediaTypeHeaderValue Json = new(Value.Json);
    private static readonly MediaTypeHeaderValue Binary = new(Value.Binary);

    /// <summary>
    /// Whether the Accept header prefers the stored bytes to the JSON envelope. The stored media type, or an explicit
    /// application/octet-stream, asks for the bytes. If nothing matches, or there is no header, the envelope is sent.
    /// </summary>
    /// <remarks>RFC 9110, section 12.5.1.</remarks>
    public static bool IsRaw(StringValues accept, string storedType)
    {
        if (accept.Count == 0 || (accept.Count == 1 && accept[0] is "*/*" or Value.Json)) return false;
        if (accept.Count == 1 && accept[0] == Value.Binary) return true;
        if (!MediaTypeHeaderValue.TryParseList(accept, out var ranges)) return false;
        foreach (var range in ranges) range.Charset = default; // JSON has none, and stored bytes are not converted
        var stored = MediaTypeHeaderValue.TryParse(storedType, out var type) ? type : Binary;
        var (envelope, bytes) = (Preference.For(Json, ranges), Preference.For(stored, ranges));
        if (ranges.Any(range => range.MediaType.Equals(Value.Binary, StringComparison.OrdinalIgnoreCase)))
            bytes = Preference.Higher(bytes, Preference.For(Binary, ranges));
        return bytes.Quality > 0 && bytes.CompareTo(envelope) > 0;
    }

    /// <summary>
    /// A client's preference for a media type, from the most specific Accept range that matches it. The earlier range
    /// wins a tie.
    /// </summary>
    private readonly record struct Preference(double Quality, int Specificity, int Order) : IComparable<Preference>
    {
        public static Preference For(MediaTypeHeaderValue type, IList<MediaTypeHeaderValue> ranges)
        {
            var best = new Preference(0, -1, 0);
            for (var i = 0; i < ranges.Count; i++)
                if (type.IsSubsetOf(ranges[i]) && SpecificityOf(ranges[i]) is var specificity
                    && specificity > best.Specificity)
                    best = new(ranges[i].Quality ?? 1, specificity, -i);
            return best;
        }

        public static Preference Higher(Preference one, Preference other) => one.CompareTo(other) > 0 ? one : other;

        public int CompareTo(Preference other) =>
            (Quality, Specificity, Order).CompareTo((other.Quality, other.Specificity, other.Order));

        private static int SpecificityOf(MediaTypeHeaderValue range) => range switch
        {
            { MatchesAllTypes: true } => 0,
            { MatchesAllSubTypes: true } => 1,
            _ => 2 + range.Parameters.Count(p => !p.Name.Equals("q", StringComparison.OrdinalIgnoreCase)),
        };
    }
}
