namespace OrleansKv.Api.Batches;

/// <summary>
/// Parses the JSON members of a batch's operation that correspond to the headers and the query of a single request.
/// </summary>
internal static class BatchMembers
{
    /// <summary>
    /// Parses an operation's condition. "ifMatch" may be a revision number, or a string in the syntax of the query
    /// parameter.
    /// </summary>
    public static Parsed<Condition> ConditionOf(Members members)
    {
        var (match, noneMatch) = (members.Text("ifMatch"), members.Text("ifNoneMatch"));
        if (noneMatch.Problem is { } problem) return problem;
        // JSON that is neither a string nor a revision becomes "", and so gets the error for an invalid condition.
        var text = match.Problem is null ? match.Value
            : members.Integer("ifMatch").Value is > 0 and var revision ? EntityTag.Of(revision)
            : "";
        return Preconditions.OfMembers(text, noneMatch.Value);
    }

    /// <returns>The time to live in milliseconds, or 0 for no expiry; null if "ttl" is absent.</returns>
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

    /// <summary>
    /// Parses an operation's "value": the JSON exactly as sent or, with an "encoding" or another "contentType", the
    /// text or bytes that it encodes.
    /// </summary>
    /// <returns>Null if absent.</returns>
    public static Parsed<Value?> ValueOf(Members members, int maxValueBytes)
    {
        if (members.Raw("value") is not { } json) return (Value?)null;
        var (named, encoding) = (members.Text("contentType"), members.Text("encoding"));
        if ((named.Problem ?? encoding.Problem) is { } problem) return problem;
        var type = MediaTypes.OfBody(named.Value ?? Value.Json);
        if (type.Problem is { } noType) return noType;
        var isJson = type.Value == Value.Json;
        if (named.Value is null && encoding.Value is not null)
            return Problems.BadRequest("A value with an \"encoding\" needs a \"contentType\".");
        var bytes = json;
        if (!isJson || encoding.Value is not null)
        {
            if (ValueJson.Decode(json, encoding.Value, out bytes) is { } error) return Problems.BadRequest(error);
            if (isJson && JsonText.ProblemOfValue(bytes) is { } notJson) return notJson;
        }
        return bytes.Length > maxValueBytes ? Problems.ValueTooLong(maxValueBytes) : new Value(bytes, type.Value!);
    }
}
