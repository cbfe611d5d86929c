namespace OrleansKv;

/// <summary>
/// Implements folder listings and range deletes on top of flat listings and single deletes. It runs in the node, or in
/// a client whose protocol has no such calls.
/// </summary>
internal abstract class FolderWalk : FolderPages
{
    /// <summary>
    /// The smallest number of keys to request. Used after skipping a large folder, as the next is probably large too.
    /// </summary>
    private const int FewestKeys = 4;

    /// <summary>Whether the current step of the listing has time left to read another page.</summary>
    protected virtual bool HasTime => true;

    /// <summary>
    /// Validates the range of a delete. A missing or empty prefix or bound may come from an unset variable, so it must
    /// never widen the delete.
    /// </summary>
    /// <returns>Null if the range may be deleted.</returns>
    public static string? ProblemOfDelete(KeyRange range) => range switch
    {
        { From: "" } or { To: "" } => "A bound of the range is empty: name a key, or omit the bound.",
        { Prefix: "" } and ({ From: null } or { To: null }) =>
            "Name a prefix that is not empty, or both 'from' and 'to'. To delete every key, clear the store.",
        { Consistency: Consistency.Snapshot } => "A range is deleted key by key: omit Consistency.Snapshot.",
        _ => ListQuery.Of(range, 1).Problem,
    };

    /// <summary>
    /// Reads one page of keys and folders. Without sizes, the keys inside a folder are skipped in one step. With sizes,
    /// the last folder may continue as the first entry of the next page.
    /// </summary>
    /// <param name="cursor">Valid for <see cref="FolderCursor.Parse"/>.</param>
    public sealed override async Task<(IReadOnlyList<FolderEntry> Entries, string? Cursor)> ReadAsync(
        FolderQuery query, string? cursor, int limit, CancellationToken cancellation)
    {
        var (entries, (after, from)) = (new List<FolderEntry>(), FolderCursor.Parse(cursor)!.Value);
        var readsAll = query.Sizes || query.Contains is not null;
        var wanted = readsAll ? Limits.PageKeys : FewestKeys;
        do
        {
            var before = entries.Count;
            var (keys, next) = await ListAsync(
                new(query.Prefix, after, wanted) { From = from }, query.Sizes, cancellation).ConfigureAwait(false);
            foreach (var key in keys)
            {
                if (!TryAdd(key)) return Page();
                after = key.Name;
            }
            if ((after = next) is null) return (entries, null);
            if (!readsAll) wanted = Math.Clamp(FewestKeys * (entries.Count - before), FewestKeys, Limits.PageKeys);
        }
        while (HasTime && entries.Count < limit);
        return Page();

        (IReadOnlyList<FolderEntry>, string?) Page() => (entries, new FolderCursor(after, from).ToString());

        bool TryAdd(FolderEntry key)
        {
            if (!key.Name.Contains(query.Contains ?? "", StringComparison.OrdinalIgnoreCase)) return true;
            if (entries is [.., { IsFolder: true } last] && key.Name.StartsWith(last.Name, StringComparison.Ordinal))
            {
                entries[^1] = last.Plus(key);
                return true;
            }
            if (entries.Count == limit) return false;
            var folder = query.FolderOf(key.Name);
            entries.Add(folder is null ? key : key with { Name = folder, IsFolder = true });
            if (folder is not null && !readsAll) from = folder[..^1] + (char)(folder[^1] + 1);
            return true;
        }
    }

    /// <summary>
    /// Deletes one page of keys. The first step fixes the highest key, so a writer that appends cannot prolong the
    /// delete forever. The cursor never passes a key whose delete has failed.
    /// </summary>
    /// <inheritdoc cref="ReadAsync" path="/param"/>
    /// <returns>A failure only if the step made no progress; otherwise the next step meets it again.</returns>
    public sealed override async Task<(int Deleted, string? Cursor, WriteResult? Failure)> DeleteAsync(
        KeyRange range, string? cursor, CancellationToken cancellation)
    {
        var (after, highest) = FolderCursor.Parse(cursor)!.Value;
        var query = ListQuery.Of(range, Limits.PageKeys) with { After = after, Descending = false };
        var (page, next) = await ListAsync(query, sizes: false, cancellation).ConfigureAwait(false);
        if (next is not null && highest is null)
        {
            var backward = query with { After = null, Descending = true, Limit = 1 };
            var (top, below) = await ListAsync(backward, sizes: false, cancellation).ConfigureAwait(false);
            highest = top is [var last] ? last.Name : below ?? next;
        }
        // Keep the keys that hold the last positions of sequences, or those positions would be issued again.
        var keepsHeads = SequenceKeys.PrefixOfHead(range.Prefix) is null;
        var keys = page.Select(key => key.Name).TakeWhile(IsWanted)
            .Where(key => !keepsHeads || SequenceKeys.PrefixOfHead(key) is null).ToArray();
        var (deleted, done, failure) = await DeleteEachAsync(keys, cancellation).ConfigureAwait(false);
        if (failure is null && (next is null || !IsWanted(next))) return (deleted, null, null);
        var rest = new FolderCursor(failure is null ? next : done > 0 ? keys[done - 1] : after, highest);
        return (deleted, rest.ToString(), deleted + done == 0 ? failure : null);

        bool IsWanted(string key) => highest is null || KeyOrder.Instance.Compare(key, highest) <= 0;
    }

    /// <summary>Reads one page of a flat listing, with the cursor of the next. Throws if the listing fails.</summary>
    protected abstract Task<(FolderEntry[] Keys, string? Next)> ListAsync(
        ListQuery query, bool sizes, CancellationToken cancellation);
}
