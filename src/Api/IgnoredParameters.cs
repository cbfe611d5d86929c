using OrleansKv.Api.Keys;

namespace OrleansKv.Api;

/// <summary>
/// Builds the response header that lists a request's ignored query parameters. They cannot all be refused, because
/// released clients send some, and <see cref="Safeguards"/> cannot know every dangerous name.
/// </summary>
internal static class IgnoredParameters
{
    public const string Header = "Ignored-Parameters";

    /// <summary>
    /// The length at which the list is cut off. By default, nginx fails an answer whose headers exceed 4 KiB.
    /// </summary>
    private const int MaxLength = 1024;

    /// <returns>The value of the header; null if nothing is ignored.</returns>
    public static string? Of(Route route, string method, QueryText query)
    {
        var operation = method is "PUT" or "DELETE" || (method == "POST" && query.Has(WriteEndpoint.Op))
            ? WriteEndpoint.OperationOf(method, query).Value
            : null;
        List<string>? names = null;
        var length = 0;
        foreach (var pair in query.Pairs)
        {
            if (IsRead(pair.DecodeName().Span, route, method, operation)) continue;
            var name = Uri.EscapeDataString(pair.DecodeName().Span);
            names ??= [];
            if (name.Length == 0 || names.Contains(name)) continue;
            length += name.Length + ", ".Length;
            names.Add(length > MaxLength ? "..." : name);
            if (length > MaxLength) break;
        }
        return names is [_, ..] ? string.Join(", ", names) : null;
    }

    private static bool IsRead(ReadOnlySpan<char> name, Route route, string method, OperationInfo? operation) =>
        (route.Path, method) switch
        {
            ("_/key", _) when name is "name" => true,
            ("*" or "_/*" or "_/key", "GET" or "HEAD") => name is "raw" or "consistency" or "rev",
            ("*" or "_/*" or "_/key", _) => name is WriteEndpoint.Op || Safeguards.IsHonored(name, operation),
            ("_/push", _) => name is "prefix" || Safeguards.IsHonored(name, OperationTable.Put),
            ("_/keys", _) => IsOfListing(name) || name is "values",
            ("_/backup", "GET" or "HEAD") => IsOfListing(name) || name is "floor" or "snapshot" or "histories",
            ("_/watch", _) =>
                name is "prefix" or "values" or "snapshot" or "history" or "skipRenewals" or "lastEventId",
            ("_/floor", _) => name is "revision" or "prefix" or "cursor",
            ("_/cluster", "POST") => name is "add" or "remove" or "replace" or "cancel",
            ("_/verify", _) => name is "rate",
            ("_/tokens", "DELETE") => name is "name",
            ("_/ui", _) => name is "application",
            // These refuse every parameter that they do not know.
            ("clear" or "_/txn" or "_/folder" or "_/delete" or "_/take" or "_/backup", _) => true,
            ("_/history" or "_/histories" or "_/history/policies", _) or ("_/restores", "DELETE") => true,
            _ => false,
        };

    private static bool IsOfListing(ReadOnlySpan<char> name) =>
        name is "prefix" or "from" or "to" or "reverse" or "limit" or "cursor" or "count" or "next";
}
