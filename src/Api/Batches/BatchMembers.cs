using System.Globalization;

namespace OrleansKv.Api.Batches;

/// <summary>Members of a batch's operation that correspond to the headers and the query of a single request.</summary>
internal static class BatchMembers
{
    private const string Any = "*";

    private const string MatchRule = "\"ifMatch\" must be \"*\" or a revision as a number, such as 7";

    /// <summary>"ifMatch" is a revision, as in answers, or "*"; "ifNoneMatch" is "*".</summary>
    public static Parsed<Condition> ConditionOf(Members members)
    {
        var noneMatch = members.Text("ifNoneMatch");
        if (noneMatch.Problem is { } problem) return problem;
        var match = members.Raw("ifMatch");
        if (match is not null && noneMatch.Value is not null)
            return Problems.BadRequest("Give \"ifMatch\" or \"ifNoneMatch\", not both.");
        if (noneMatch.Value is { } none)
            return none == Any ? Condition.Absent : Problems.BadRequest("\"ifNoneMatch\" must be \"*\".");
        return match is null ? Condition.Always : MatchOf(members);
    }

    private static Parsed<Condition> MatchOf(Members members)
    {
        if (members.Text("ifMatch") is { Problem: null, Value: { } text })
        {
            if (text == Any) return Condition.Exists;
            // As a text it may have the quotes of an ETag.
            if (Condition.FromTag(text is ['"', .. var tag, '"'] ? tag : text) is { } condition) return condition;
            if (EntityTag.TryParse($"\"{text.Trim('"')}\"", out var tagged)) return Condition.At(tagged);
        }
        return members.Integer("ifMatch") is { Problem: null, Value: > 0 and var revision }
            ? Condition.At(revision)
            : Problems.BadRequest(MatchRule + Condition.TagForms);
    }

    /// <returns>Milliseconds, 0 for never; null if absent.</returns>
    public static Parsed<long?> TtlOf(Members members)
    {
        if (members.Raw("ttl") is not { } json) return (long?)null;
        if (json.AsSpan().SequenceEqual("null"u8) || json.AsSpan().SequenceEqual("\"none\""u8)) return 0;
        var seconds = members.Number("ttl");
        if (seconds.Problem is not null)
            return Problems.BadRequest("\"ttl\" must be a number of seconds, or null for never.");
        var ttl = Ttl.OfSeconds(seconds.Value!.Value);
        return ttl.Problem is { } outside ? outside : ttl.Value;
    }

    /// <summary>When the key expires, as in answers.</summary>
    /// <returns>Unix milliseconds; 0 if absent.</returns>
    public static Parsed<long> ExpiryOf(Members members, long? ttl)
    {
        var given = members.Text("expiresAt");
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return 0;
        if (ttl is not null) return Problems.BadRequest("Give \"ttl\" or \"expiresAt\", not both.");
        return DateTime.TryParseExact(
            text, ["yyyy-MM-ddTHH:mm:ssZ", "yyyy-MM-ddTHH:mm:ss.FFFFFFFZ"], CultureInfo.InvariantCulture,
            DateTimeStyles.AdjustToUniversal | DateTimeStyles.AssumeUniversal, out var at) && at > DateTime.UnixEpoch
            ? new DateTimeOffset(at).ToUnixTimeMilliseconds()
            : Problems.BadRequest("\"expiresAt\" must be a time in UTC, such as \"2030-01-31T12:00:00Z\".");
    }

    /// <summary>The JSON as it was sent; with a "contentType", the text or the bytes that it encodes.</summary>
    /// <returns>Null if absent.</returns>
    public static Parsed<Value?> ValueOf(Members members, int maxValueBytes)
    {
        if (members.Raw("value") is not { } json) return (Value?)null;
        var (named, encoding) = (members.Text("contentType"), members.Text("encoding"));
        if ((named.Problem ?? encoding.Problem) is { } problem) return problem;
        var type = MediaTypes.OfBody(named.Value ?? Value.Json);
        if (type.Problem is { } noType) return noType;
        var isJson = type.Value == Value.Json;
        if (isJson && encoding.Value is not null)
            return Problems.BadRequest("A JSON value has no \"encoding\": use it only with another \"contentType\".");
        var bytes = json;
        if (!isJson && ValueJson.Decode(json, encoding.Value, out bytes) is { } error)
            return Problems.BadRequest(error);
        return bytes.Length > maxValueBytes ? Problems.ValueTooLong(maxValueBytes) : new Value(bytes, type.Value!);
    }
}
