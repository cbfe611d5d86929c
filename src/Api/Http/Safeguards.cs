namespace OrleansKv.Api.Http;

/// <summary>
/// Rejects the unknown query parameters that are dangerous to ignore. These are conditions and expiries, without which
/// a client would overwrite data or leave a key that never expires, and parameters that ask for other keys or revisions
/// than the response would contain.
/// </summary>
internal static class Safeguards
{
    private const string IfAbsent = "?ifNoneMatch=* to change the key only if it is absent";

    /// <summary>
    /// The parameter names that other stores use for conditions, versions and expiry, with their equivalents here.
    /// </summary>
    private static readonly Habit[] Foreign =
    [
        new("?ifMatch=<revision>, or ?ifNoneMatch=* to create the key",
        [
            "cas", "casUnique", "prevIndex", "modifyIndex", "version", "ver", "versionId", "versionstamp", "ifVersion",
            "prevVersion", "expectedVersion", "resourceVersion", "ifRevision", "ifRev", "prevRevision", "modRevision",
            "expectedRevision", "etag", "ifEtag", "generation", "ifGenerationMatch", "ifSeqNo", "ifUnmodifiedSince",
            "if", "onlyIf", "unless", "condition", "conditionExpression", "precondition", "ifNotMatch",
        ]),
        new("?ifMatch=* if the key must exist, or ?ifNoneMatch=* if it must not",
            ["prevExist", "prevExists", "exists"]),
        new("?ifMatch=value:<text>",
            ["prevValue", "oldValue", "ifValue", "ifEq", "ifEquals", "expect", "expected", "expectedValue", "compare"]),
        new(IfAbsent,
        [
            "nx", "setNx", "ifAbsent", "ifMissing", "ifNotExists", "ifNotExist", "notExists", "onlyIfAbsent",
            "onlyIfNew", "putIfAbsent", "createOnly", "mustNotExist", "noOverwrite", "noClobber",
        ], "ifNoneMatch", IsOff),
        new(IfAbsent, ["overwrite", "allowOverwrite", "replace"], "ifNoneMatch", IsOn),
        new("?ifMatch=* to change the key only if it exists",
            ["xx", "ifExists", "ifExist", "ifPresent", "onlyIfExists", "mustExist", "updateOnly"], IsHarmless: IsOff),
        new("?ifNoneMatch=*&ttl=<seconds> to take a lock", ["acquire"]),
        new("DELETE with ?ifMatch=<revision> to release a lock", ["release"]),
        new("?ttl=<seconds>",
        [
            "expir*", "pexpir*", "ex", "px", "exAt", "pxAt", "exp", "expTime", "setEx", "keepTtl", "cacheTtl", "pttl",
            "ttlSec*", "ttlMs", "ttlMi*", "ttlHours", "ttlDays", "ttlIn*", "timeToLive*", "maxAge", "lifetime",
            "lifespan", "lease", "leaseId", "validFor", "validUntil", "deleteAfter", "deleteAt",
        ], "ttl", IsOff),
    ];

    /// <summary>
    /// This store's parameters for changes, each with the argument that an operation must accept for the parameter to
    /// apply.
    /// </summary>
    private static readonly (string Name, Takes Argument)[] Own =
    [
        ("ifMatch", Takes.Nothing), ("ifNoneMatch", Takes.Nothing), ("idempotencyKey", Takes.Nothing),
        ("ttl", Takes.Ttl), ("expiresAt", Takes.ExpiresAt), ("by", Takes.By),
    ];

    /// <summary>The parameters with which Consul and etcd ask for more than one key.</summary>
    private static readonly string[] Ranges = ["recurse", "recursive", "keys", "prefix", "rangeEnd"];

    /// <summary>The parameters with which Consul, S3 and /_/folder group or filter a listing.</summary>
    private static readonly string[] Levels = ["separator", "delimiter", "contains"];

    private static readonly string[] Revisions = ["rev", "revision", "startRevision"];

    /// <summary>Rejects a single-key read or delete whose query asks for a range; otherwise returns null.</summary>
    public static Problem? OfOneKey(QueryText query) => Unsupported(
        query, Ranges,
        "this request is for one key; GET /_/keys?prefix=<prefix> lists the keys with a prefix, and "
        + "POST /_/delete?prefix=<prefix> deletes them");

    public static Problem? OfListing(QueryText query) =>
        OfRead(query) ?? Unsupported(query, Levels, "GET /_/folder lists one level, and finds keys");

    /// <summary>Rejects a read whose query asks for a revision in an unsupported way.</summary>
    /// <param name="known">A revision parameter that this request does support, in exactly this spelling.</param>
    public static Problem? OfRead(QueryText query, string? known = null) => Unsupported(
        query, Revisions,
        "each key has its own revisions; GET /{key}?rev=N reads one, and GET /_/history?name={key} lists them", known);

    /// <summary>Rejects a change whose query has a condition or expiry that would be ignored.</summary>
    /// <param name="operation">
    /// The operation; null for a batch, where such settings belong in each operation's JSON.
    /// </param>
    /// <returns>Null if no parameter would be dropped.</returns>
    public static Problem? ProblemOf(QueryText query, OperationInfo? operation)
    {
        foreach (var pair in query.Pairs)
            if (Advice(pair.DecodeName().Span, pair.EncodedValue.Span, operation) is { } advice)
                return Problems.BadRequest(
                    $"The query parameter '{Quoted.Short(pair.DecodeName().ToString())}' would be ignored, so nothing "
                    + $"was changed: {advice}.");
        return Unsupported(query, Revisions, "for a condition on the revision, use ifMatch");
    }

    /// <summary>Whether a parameter's value turns it off, so that ignoring the parameter is harmless.</summary>
    public static bool IsOff(ReadOnlySpan<char> value) => value is "false" or "False" or "0";

    /// <summary>Whether the operation uses the query parameter with this name, rather than ignoring it.</summary>
    /// <param name="operation">The change's operation; null to ask whether any operation reads the parameter.</param>
    public static bool IsHonored(ReadOnlySpan<char> given, OperationInfo? operation)
    {
        foreach (var (name, argument) in Own)
            if (given.Equals(name, name == "ttl" ? Ttl.Spelling : StringComparison.Ordinal))
                return argument == Takes.Nothing || operation?.Has(argument) != false;
        return false;
    }

    private static bool IsOn(ReadOnlySpan<char> value) => value is "" or "true" or "True" or "1";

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

    private static string? Advice(ReadOnlySpan<char> given, ReadOnlySpan<char> value, OperationInfo? operation)
    {
        if (given is "name" or "op") return null; // saves the search for most requests
        foreach (var (name, _) in Own)
        {
            if (!IsLike(given, name)) continue;
            if (operation is null) return $"give each operation its own \"{name}\"";
            if (IsHonored(name, operation)) return IsHonored(given, operation) ? null : $"write '{name}'";
        }
        foreach (var habit in Foreign)
        {
            if (!habit.Has(given) || habit.IsHarmless?.Invoke(value) == true) continue;
            if (operation is null) return $"give each operation its own \"{habit.Member}\"";
            if (IsHonored(habit.Member, operation)) return $"use {habit.Instead}";
        }
        return null;
    }

    /// <summary>Whether the given text is the name, ignoring case, hyphens and underscores.</summary>
    /// <param name="name">The name to match. A trailing * matches any suffix.</param>
    private static bool IsLike(ReadOnlySpan<char> given, string name)
    {
        var stem = name.AsSpan().TrimEnd('*');
        var matched = 0;
        foreach (var c in given)
        {
            if (c is '-' or '_') continue;
            if (matched == stem.Length) return stem.Length < name.Length;
            if (char.ToLowerInvariant(c) != char.ToLowerInvariant(stem[matched++])) return false;
        }
        return matched == stem.Length;
    }

    /// <summary>
    /// A group of synonymous parameter names from other stores, with advice on what to use here instead.
    /// </summary>
    /// <param name="Member">
    /// The equivalent parameter here. An operation that ignores it may ignore these names too.
    /// </param>
    /// <param name="IsHarmless">Whether a value asks for what happens anyway, as in nx=false.</param>
    private sealed record Habit(
        string Instead, string[] Words, string Member = "ifMatch", Func<ReadOnlySpan<char>, bool>? IsHarmless = null)
    {
        public bool Has(ReadOnlySpan<char> given)
        {
            foreach (var word in Words)
                if (IsLike(given, word)) return true;
            return false;
        }
    }
}
