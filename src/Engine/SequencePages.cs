namespace OrleansKv.Engine;

/// <summary>
/// Keeps a listing of a sequence from skipping an entry. A listing is not a snapshot: it may miss a key that is just
/// being committed, and then find a later one. But once an entry is visible, all lower ones are committed. So if
/// positions are missing, the range up to the last entry is listed again.
/// </summary>
internal static class SequencePages
{
    /// <summary>Whether the page skips a position of the sequence, whose entry may have been committed since.</summary>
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

    /// <summary>Lists the range up to the page's last entry again, to fill its gaps.</summary>
    /// <param name="page">The page that the query returned first.</param>
    public static async ValueTask<ListResult> FillGapsAsync(
        ListQuery query, ListResult page, Func<ListQuery, ValueTask<ListResult>> list)
    {
        // An empty page's cursor may be beyond entries that were not committed yet. Only a later entry proves that they
        // are, so find one.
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
