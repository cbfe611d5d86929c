namespace OrleansKv.Api.Http;

/// <summary>
/// Unknown query parameters are ignored, except those by which a client means to guard its change: without them it
/// would overwrite what it wants to keep, or leave a key that never expires. Likewise those that ask for other
/// keys or revisions than the answer would have.
/// </summary>
internal static class Safeguards
{
    /// <summary>The conditions of Consul and of etcd's version 2, and what does the same here.</summary>
    private static readonly (string Name, string Instead)[] Foreign =
    [
        ("cas", "?ifMatch=<revision>, or ?ifNoneMatch=* to create the key"),
        ("prevIndex", "?ifMatch=<revision>"),
        ("prevExist", "?ifMatch=* if the key must exist, or ?ifNoneMatch=* if it must not"),
        ("prevValue", "?ifMatch=value:<text>"),
        ("acquire", "?ifNoneMatch=*&ttl=<seconds> to take a lock"),
        ("release", "DELETE with ?ifMatch=<revision> to release a lock"),
    ];

    /// <summary>The parameters of this store, and what an operation must take for them to matter.</summary>
    private static readonly (string Name, Takes Argument)[] Own =
    [
        ("ifMatch", Takes.Nothing), ("ifNoneMatch", Takes.Nothing), ("idempotencyKey", Takes.Nothing),
        ("ttl", Takes.Ttl), ("expiresAt", Takes.Ttl), ("by", Takes.By),
    ];

    /// <summary>How Consul and etcd ask for more than one key.</summary>
    private static readonly string[] Ranges = ["recurse", "recursive", "keys", "prefix", "rangeEnd"];

    /// <summary>How Consul, S3 and /_/folder ask for fewer entries than a listing has.</summary>
    private static readonly string[] Levels = ["separator", "delimiter", "contains"];

    private static readonly string[] Revisions = ["rev", "revision", "startRevision"];

    /// <summary>The problem with a read or a delete of one key whose query asks for a range, if any.</summary>
    public static Problem? OfOneKey(QueryText query) => Unsupported(
        query, Ranges,
        "this request is for one key; GET /_/keys?prefix=<prefix> lists the keys with a prefix, and "
        + "POST /_/delete?prefix=<prefix> deletes them");

    public static Problem? OfListing(QueryText query) =>
        OfRead(query) ?? Unsupported(query, Levels, "GET /_/folder lists one level, and finds keys");

    /// <param name="known">A parameter that the request takes, if it is spelled exactly so.</param>
    public static Problem? OfRead(QueryText query, string? known = null) => Unsupported(
        query, Revisions,
        "each key has its own revisions; GET /{key}?rev=N reads one, and GET /_/history?name={key} lists them", known);

    /// <param name="operation">Null for a batch, whose operations have all of these as members.</param>
    /// <returns>Null if no parameter would be dropped.</returns>
    public static Problem? ProblemOf(QueryText query, OperationInfo? operation)
    {
        foreach (var pair in query.Pairs)
            if (Advice(pair.DecodeName().Span, operation) is { } advice)
                return Problems.BadRequest(
                    $"The query parameter '{Quoted.Short(pair.DecodeName().ToString())}' would be ignored, so nothing "
                    + $"was changed: {advice}.");
        return Unsupported(query, Revisions, "for a condition on the revision, use ifMatch");
    }

    /// <summary>Whether the value of a parameter asks for what happens anyway.</summary>
    public static bool IsOff(ReadOnlySpan<char> value) => value is "false" or "False" or "0";

    private static Problem? Unsupported(QueryText query, string[] names, string why, string? known = null)
    {
        foreach (var pair in query.Pairs)
            foreach (var name in names)
                if (IsLike(pair.DecodeName().Span, name) && !IsOff(pair.EncodedValue.Span)
                    && !pair.DecodeName().Span.Equals(known, StringComparison.Ordinal))
                    return Problems.BadRequest(
                        $"The query parameter '{Quoted.Short(pair.DecodeName().ToString())}' is not supported: {why}.");
        return null;
    }

    private static string? Advice(ReadOnlySpan<char> given, OperationInfo? operation)
    {
        foreach (var (name, instead) in Foreign)
            if (IsLike(given, name))
                return operation is null ? "give each operation its own \"ifMatch\"" : $"use {instead}";
        foreach (var (name, argument) in Own)
        {
            if (!IsLike(given, name)) continue;
            if (operation is null) return $"give each operation its own \"{name}\"";
            if (argument != Takes.Nothing && !operation.Has(argument)) return null;
            if (name == "expiresAt" && !operation.Has(Takes.ExpiresAt)) return "use ?ttl=<seconds>";
            return given.Equals(name, name == "ttl" ? Ttl.Spelling : StringComparison.Ordinal)
                ? null
                : $"write '{name}'";
        }
        return null;
    }

    /// <summary>Whether the given text is the name, ignoring case, hyphens and underscores.</summary>
    private static bool IsLike(ReadOnlySpan<char> given, string name)
    {
        var matched = 0;
        foreach (var c in given)
            if (c is not ('-' or '_')
                && (matched == name.Length || char.ToLowerInvariant(c) != char.ToLowerInvariant(name[matched++])))
                return false;
        return matched == name.Length;
    }
}
