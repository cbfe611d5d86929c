namespace OrleansKv.Api.Http;

/// <summary>Says what to send instead of a query parameter that a request does not take.</summary>
internal static class ParameterAdvice
{
    public const string NoDryRun = "there are no dry runs";

    /// <summary>The parameter names of other stores, with their equivalents here.</summary>
    private static readonly Habit[] Foreign =
    [
        new("ifMatch", "use ?ifMatch=<revision>, or ?ifNoneMatch=* to create the key",
        [
            "cas", "prevIndex", "modifyIndex", "version", "versionId", "ifVersion", "expectedVersion", "rev",
            "revision", "resourceVersion", "ifRevision", "modRevision", "expectedRevision", "etag", "generation",
        ]),
        new("ifMatch", "use ?ifMatch=* if the key must exist, or ?ifNoneMatch=* if it must not",
            ["prevExist", "exists", "nx", "xx", "ifAbsent", "ifExists", "ifNotExists", "overwrite", "createOnly"]),
        new("ifMatch", "use ?ifMatch=value:<text>", ["prevValue", "oldValue", "ifValue", "ifEq", "expect*"]),
        new("ifMatch", "take a lock with ?ifNoneMatch=*&ttl=<seconds>, and release it with a DELETE",
            ["acquire", "release"]),
        new("ttl", "use ?ttl=<seconds>", ["expir*", "ex", "px", "exAt", "ttl*", "timeToLive*", "maxAge", "lease*"]),
        new("prefix", "GET /_/folder lists one level, and finds keys", ["separator", "delimiter", "contains"]),
        new("from", "use 'from' for the first key, or the 'cursor' of the previous page",
            ["offset", "skip", "page", "start", "startAfter", "after", "marker"]),
        new(null, "GET /_/keys?prefix=<prefix> lists the keys with a prefix, and POST /_/delete?prefix=<prefix> "
            + "deletes them", ["recurse", "recursive", "keys", "prefix", "rangeEnd"]),
        new(null, "each key has its own revisions; GET /{key}?rev=N reads one, and GET /_/history?name={key} lists "
            + "them", ["rev", "revision", "startRevision", "version"]),
        new(null, "only a push or a nack can be delayed", ["delay*"]),
        new(null, NoDryRun, ["dryRun"]),
    ];

    /// <param name="known">The parameters that the request takes.</param>
    public static string For(string given, string[] known, Route route)
    {
        if (Array.Find(known, name => IsLike(given, name)) is { } meant) return $"write '{meant}'";
        if (given == "op") return "'op' is only for POST /{key}";
        if (route.Path == "clear") return "POST /clear deletes every key, and POST /_/delete deletes a prefix";
        if (Array.Find(["ifMatch", "ifNoneMatch", "ttl"], name => IsLike(given, name)) is { } member
            && ForMember(member, route) is { } inBody)
            return inBody;
        var habit = Array.Find(Foreign, one => (one.Needs is null || known.Contains(one.Needs))
            && Array.Exists(one.Names, name => IsLike(given, name)));
        return habit?.Advice ?? $"this request takes {(known.Length == 0 ? "no parameters" : Problems.Either(known))}";
    }

    /// <returns>Where a condition or an expiry belongs in the route's body; null if it has no place there.</returns>
    public static string? ForMember(string member, Route route) => route.Path switch
    {
        "_/txn" when member != "ttl" => "put the comparisons into \"if\"",
        "_/batch" or "_/txn" => $"give each operation its own \"{member}\"",
        _ => null,
    };

    /// <summary>Whether the given text is the name, ignoring case, hyphens and underscores.</summary>
    /// <param name="name">The name to match. A trailing * matches any suffix.</param>
    private static bool IsLike(string given, string name)
    {
        var letters = string.Concat(given.Where(c => c is not ('-' or '_')));
        return name is [.. var stem, '*']
            ? letters.StartsWith(stem, StringComparison.OrdinalIgnoreCase)
            : letters.Equals(name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Synonymous parameter names from other stores, with advice on what to use here.</summary>
    /// <param name="Needs">The parameter that a request must take for the advice to apply; null: any request.</param>
    private sealed record Habit(string? Needs, string Advice, string[] Names);
}
