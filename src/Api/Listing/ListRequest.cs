using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace OrleansKv.Api.Listing;

/// <summary>The query of GET /_/keys.</summary>
internal sealed record ListRequest(ListQuery Query, bool WithValues)
{
    public static Parsed<ListRequest> Parse(QueryText query)
    {
        var range = RangeOf(query);
        if (range.Problem is { } noRange) return noRange;
        var consistency = ConsistencyOf(query.Find("consistency"));
        if (consistency.Problem is { } noConsistency) return noConsistency;
        var after = AfterOf(query.Find("cursor"), consistency.Value);
        if (after.Problem is { } noCursor) return noCursor;
        var limit = LimitOf(query.Find("limit"));
        if (limit.Problem is { } noLimit) return noLimit;
        var (values, count, next) = (query.Flag("values"), query.Flag("count"), query.Flag("next"));
        if ((values.Problem ?? count.Problem ?? next.Problem) is { } noSwitch) return noSwitch;
        if (count.Value && (values.Value || next.Value || query.Has("limit")))
            return Problems.BadRequest("A count has no keys: send it without 'values', 'next' and 'limit'.");
        if (next.Value && query.Has("limit") && limit.Value != 1)
            return Problems.BadRequest("'next' returns one key: send it without 'limit'.");
        var wanted = range.Value! with
        {
            After = after.Value,
            Limit = next.Value ? 1 : limit.Value,
            Mode = count.Value ? ListMode.Count : next.Value ? ListMode.Next : ListMode.Keys,
            Consistency = consistency.Value,
        };
        return wanted.Problem is { } problem ? Problems.BadRequest(problem) : new ListRequest(wanted, values.Value);
    }

    /// <summary>Parses the prefix, bounds and direction of a range.</summary>
    /// <returns>A query for the first key of the range.</returns>
    public static Parsed<ListQuery> RangeOf(QueryText query)
    {
        var (prefix, from, to) = (query.Find("prefix"), BoundOf(query, "from"), BoundOf(query, "to"));
        var reverse = query.Flag("reverse");
        if ((prefix.Problem ?? from.Problem ?? to.Problem ?? reverse.Problem) is { } problem) return problem;
        var range = new ListQuery(prefix.Value ?? "", null, 1)
        {
            From = from.Value,
            To = to.Value,
            Descending = reverse.Value,
        };
        return range.Problem is { } contradiction ? Problems.BadRequest(contradiction) : range;
    }

    /// <summary>
    /// Parses one bound of a range. An empty bound is ignored, because forms and scripts send one for an unset field.
    /// </summary>
    private static Parsed<string?> BoundOf(QueryText query, string name)
    {
        var bound = query.Find(name);
        if (bound.Problem is not null) return bound;
        if (string.IsNullOrEmpty(bound.Value)) return (string?)null;
        return Key.TryCreateExisting(bound.Value, out _, out var error)
            ? bound
            : Problems.BadRequest($"The query parameter '{name}' must be a key. {error.Message()}");
    }

    private static Parsed<Consistency> ConsistencyOf(Parsed<string?> name) => name switch
    {
        { Problem: { } problem } => problem,
        { Value: null or "linearizable" } => Consistency.Linearizable,
        { Value: "snapshot" } => Consistency.Snapshot,
        _ => Problems.BadRequest("The consistency of a listing must be linearizable (the default) or snapshot."),
    };

    public static Parsed<string?> AfterOf(Parsed<string?> cursor, Consistency consistency = default)
    {
        if (cursor.Problem is not null || cursor.Value is null) return cursor;
        if (cursor.Value == "") return (string?)null; // the first page, also in reverse order
        if (consistency == Consistency.Snapshot) return cursor; // the engine decodes it
        return Cursor.TryParse(cursor.Value, out var after)
            ? after
            : Problems.BadRequest("The cursor is not valid: send the one from the answer to the previous page.");
    }

    public static Parsed<int> LimitOf(Parsed<string?> limit)
    {
        if (limit.Problem is { } problem) return problem;
        if (limit.Value is not { } text) return ApiLimits.DefaultPageKeys;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number is >= 1 and <= Limits.PageKeys
            ? number
            : Problems.BadRequest($"The limit must be a number from 1 to {Limits.PageKeys}.");
    }
}

/// <summary>
/// Encodes and decodes a listing's cursor: the last key listed, in a form that needs no escaping in a query.
/// </summary>
internal static class Cursor
{
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public static string Of(string lastKey) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(lastKey));

    public static bool TryParse(string text, out string lastKey)
    {
        lastKey = "";
        if (!Base64Url.IsValid(text)) return false;
        try
        {
            lastKey = Strict.GetString(Base64Url.DecodeFromChars(text));
        }
        catch (Exception error) when (error is FormatException or DecoderFallbackException)
        {
            return false;
        }
        return Key.TryCreateExisting(lastKey, out _, out _);
    }
}
