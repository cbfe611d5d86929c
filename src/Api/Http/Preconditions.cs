using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OrleansKv.Api.Http;

/// <summary>Parses and evaluates If-Match, If-None-Match, and their equivalents in a query or batch.</summary>
internal static class Preconditions
{
    private const string Any = "*";

    /// <summary>
    /// Parses a write's condition from the headers and the query. A condition that cannot be honored exactly is
    /// rejected rather than ignored.
    /// </summary>
    public static Parsed<Condition> OfChange(IHeaderDictionary headers, QueryText query)
    {
        var (sent, match, noneMatch) = (OfHeaders(headers), query.Find("ifMatch"), query.Find("ifNoneMatch"));
        if ((sent.Problem ?? match.Problem ?? noneMatch.Problem) is { } problem) return problem;
        var asked = OfMembers(match.Value, noneMatch.Value);
        if (asked.Problem is not null || sent.Value == Condition.Always) return asked;
        return asked.Value == Condition.Always || asked.Value == sent.Value
            ? sent
            : Problems.BadRequest("The headers have one condition and the query another: send only one.");
    }

    /// <summary>
    /// Parses a condition from the "ifMatch" and "ifNoneMatch" of a query or batch operation. Each is null if absent.
    /// </summary>
    public static Parsed<Condition> OfMembers(string? ifMatch, string? ifNoneMatch)
    {
        if (ifMatch is not null && ifNoneMatch is not null)
            return Problems.BadRequest("Give \"ifMatch\" or \"ifNoneMatch\", not both.");
        if (ifNoneMatch is not null)
            return ifNoneMatch == Any ? Condition.Absent : Problems.BadRequest("\"ifNoneMatch\" must be \"*\".");
        if (ifMatch is null or Any) return ifMatch is null ? Condition.Always : Condition.Exists;
        // It may have the quotes of an ETag.
        if (Condition.FromTag(ifMatch is ['"', .. var tag, '"'] ? tag : ifMatch) is { } tagged) return tagged;
        return EntityTag.TryParse($"\"{ifMatch.Trim('"')}\"", out var revision)
            ? Condition.At(revision)
            : Problems.BadRequest(
                "\"ifMatch\" must be \"*\" or a revision as a number, such as 7" + Condition.TagForms);
    }

    private static Parsed<Condition> OfHeaders(IHeaderDictionary headers)
    {
        var (match, noneMatch) = (headers.IfMatch, headers.IfNoneMatch);
        if (match.Count == 0 && noneMatch.Count == 0) return Condition.Always;
        if (match.Count != 0 && noneMatch.Count != 0)
            return Problems.BadRequest("Send If-Match or If-None-Match, not both.");
        if (noneMatch.Count != 0)
            return noneMatch is [Any]
                ? Condition.Absent
                : Problems.BadRequest("For a change, If-None-Match must be *.");
        if (match is [Any]) return Condition.Exists;
        if (match is [{ } tag] && EntityTag.TryParse(tag, out var revision)) return Condition.At(revision);
        if (match is [['"', .. var text, '"']] && Condition.FromTag(text) is { } tagged) return tagged;
        return Problems.BadRequest(match is [['W', '/', .. var strong]] && EntityTag.TryParse(strong, out _)
            ? $"If-Match needs a strong ETag: send {strong}. A proxy that compresses answers adds the W/."
            : "If-Match must be * or one strong ETag of this store, such as \"7\"" + Condition.TagForms);
    }

    /// <summary>Whether the request has If-Match or If-None-Match.</summary>
    public static bool AreGiven(IHeaderDictionary headers) => headers.IfMatch.Count + headers.IfNoneMatch.Count != 0;

    /// <summary>Whether If-Match allows this revision; weak tags never match.</summary>
    public static bool IsWanted(StringValues ifMatch, long revision) =>
        ifMatch.Count == 0 || IsAmong(ifMatch, revision, weakly: false);

    /// <summary>
    /// Whether the client already has this revision. Weak tags count, because caches weaken strong ones.
    /// </summary>
    public static bool IsKnown(StringValues ifNoneMatch, long revision) =>
        IsAmong(ifNoneMatch, revision, weakly: true);

    private static bool IsAmong(StringValues tags, long revision, bool weakly)
    {
        foreach (var line in tags)
        {
            var rest = line.AsSpan();
            foreach (var part in rest.Split(','))
                if (Names(rest[part].Trim(), revision, weakly))
                    return true;
        }
        return false;
    }

    private static bool Names(ReadOnlySpan<char> tag, long revision, bool weakly)
    {
        if (tag.SequenceEqual(Any)) return true;
        if (weakly && tag.StartsWith("W/")) tag = tag[2..];
        return EntityTag.TryParse(tag, out var known) && known == revision;
    }
}

/// <summary>An ETag is a key's revision in quotes.</summary>
internal static class EntityTag
{
    public static string Of(long revision) => string.Create(CultureInfo.InvariantCulture, $"\"{revision}\"");

    /// <summary>Parses a strong tag of this store, exactly as nodes send it.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out long revision)
    {
        revision = 0;
        if (text is not ['"', .. var digits, '"'] || digits is ['0', _, ..]) return false;
        return long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out revision);
    }
}
