namespace OrleansKv.Engine;

/// <summary>
/// Keeps a listing of a sequence from passing over an entry. A listing is no snapshot: it may look for a key just
/// before that key is committed, and then find a later one. But when it has found an entry, all lower ones are
/// committed. So where positions are missing, the range up to the last entry is listed once more.
/// </summary>
internal static class SequencePages
{
    /// <summary>Whether the page has positions of its prefix, and may lack one that is committed by now.</summary>
    public static bool MayHaveGap(ListQuery query, ListResult page)
    {
        if (query is not { Mode: ListMode.Keys, Descending: false, Prefix.Length: > 0 } || page.Error is not null)
            return false;
        var expected = PositionOf(query.After) + 1 ?? PositionOf(query.From) ?? 1;
        foreach (var listed in page.Keys)
            if (PositionOf(listed.Key.Text) is { } position && position != expected++)
                return true;
        return PositionOf(page.Cursor) >= expected;

        long? PositionOf(string? key) => key is null ? null : SequenceKeys.PositionOf(query.Prefix, key);
    }

    /// <param name="page">What the query has returned.</param>
    public static async ValueTask<ListResult> SettleAsync(
        ListQuery query, ListResult page, Func<ListQuery, ValueTask<ListResult>> list)
    {
        // Its cursor may be beyond entries that were not committed yet, which only a later entry can tell.
        while (page is { Keys: [], Cursor: { } cursor, Error: null })
            page = await list(query with { After = cursor, Limit = 1 });
        if (page.Keys is not [.., var last]) return page;
        var again = await list(query with { To = last.Key.Text });
        if (again.Error is not null || again.Cursor is not null) return again;
        return again.Keys.Count < query.Limit
            ? new([.. again.Keys, last], page.Cursor is null ? null : last.Key.Text)
            : again with { Cursor = again.Keys[^1].Key.Text };
    }
}
