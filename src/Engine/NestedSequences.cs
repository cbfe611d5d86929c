namespace OrleansKv.Engine;

/// <summary>
/// Filters the next key that a queue worker gets. A worker on the queue "q1" must not get entries of a sequence with
/// a longer prefix, such as "q10", whose keys sort among its own. No worker may get a sequence's head, the key that
/// stores its last position: if that were consumed, positions would be issued again. Nor may it get a job that
/// is delayed, claimed or dead.
/// </summary>
/// <param name="isSequence">Whether a prefix is a sequence, that is, whether a key holds its last position.</param>
internal sealed class NestedSequences(
    ListQuery query, Func<ListQuery, ValueTask<ListResult>> list, Func<string, ValueTask<bool>> isSequence)
{
    /// <summary>The size of the search's first page. It is small, because the wanted key is usually near.</summary>
    private const int FirstPage = 16;

    private (string? Prefix, bool IsOther) _last;

    /// <summary>
    /// Whether the query's prefix is a queue whose jobs are claimed. Its jobs are then only its positions and, if it is
    /// a folder, the keys directly in it. A worker deletes whatever it claims, so "jobs" must not get "jobs-config".
    /// Nor may "jobs/" get the keys of "jobs/bulk/" while that has no head, as during an import.
    /// </summary>
    public bool IsForClaims { get; init; }

    /// <summary>Whether a prefix ends with a separator, so that a longer name cannot begin with it.</summary>
    public static bool IsFolder(string prefix) => prefix[^1] is '/' or ':';

    /// <summary>The first key above all keys of a folder.</summary>
    public static string EndOf(string folder) => folder[..^1] + (char)(folder[^1] + 1);

    /// <summary>Skips the entries of other sequences when a worker asks for its next key.</summary>
    /// <param name="offered">The store's result for <see cref="ListMode.Next"/>.</param>
    /// <returns>The offered key; if it belongs to another sequence, the first key that does not.</returns>
    public async ValueTask<ListResult> SkipAsync(ListResult offered)
    {
        if (offered.Keys is [var head] && IsUnwantedHead(head)) return await SkipHeadsAsync();
        if (offered.Keys is not [var first] || await IsJobAsync(first)) return offered;
        for (var rest = query with { Mode = ListMode.Keys, Limit = FirstPage }; ;)
        {
            var (page, other) = (await list(rest), (string?)null);
            foreach (var listed in page.Keys)
            {
                if (IsUnwantedHead(listed)) return await SkipHeadsAsync();
                if (MayBeJob(listed) && (other = await OtherOfAsync(listed)) is null)
                    return new([listed], listed.Key.Text);
            }
            if (page is not { Error: null, Cursor: { } cursor }) return new([], null, page.Error);
            if (page.Keys is [.., var last] && SkippedFolderOf(last) is { } folder)
            {
                rest = query.Descending ? rest with { To = folder } : rest with { From = EndOf(folder) };
                if (rest.Problem is not null) return new([], null);
                continue;
            }
            rest = rest with { After = cursor };
            // The first digit of a position is always 0, so any other sequence can be passed in one step.
            rest = other is not null && other[query.Prefix.Length] != '0'
                && SequenceKeys.KeyAt(other, query.Descending ? 0 : long.MaxValue) is var end
                && (rest with { From = null, To = null }).Includes(end)
                    ? rest with { After = end }
                    : rest with { Limit = Math.Min(4 * rest.Limit, Limits.PageKeys) };
        }
    }

    /// <summary>Whether a worker may get this key, which is not the head of a sequence.</summary>
    public async ValueTask<bool> IsJobAsync(ListedKey listed) => MayBeJob(listed) && await OtherOfAsync(listed) is null;

    private bool IsUnwantedHead(ListedKey listed) =>
        SequenceKeys.PrefixOfHead(listed.Key.Text) is not null && SequenceKeys.PrefixOfHead(query.Prefix) is null;

    /// <summary>Whether the key's name allows it to be a job. It may still belong to another sequence.</summary>
    private bool MayBeJob(ListedKey listed) => IsForClaims && !IsFolder(query.Prefix)
        ? SequenceKeys.PositionOf(query.Prefix, listed.Key.Text) is not null
        : SkippedFolderOf(listed) is null;

    /// <summary>Finds the next key in a range that overlaps the sequence heads, by listing around them.</summary>
    private async ValueTask<ListResult> SkipHeadsAsync()
    {
        var below = query with { To = SequenceKeys.Heads };
        var above = query with { From = EndOf(SequenceKeys.Heads) };
        ListQuery[] sides = query.Descending ? [above, below] : [below, above];
        foreach (var side in sides.Where(side => side.Problem is null))
        {
            var page = await new NestedSequences(side, list, isSequence).SkipAsync(await list(side));
            if (page is not { Keys: [], Cursor: null, Error: null }) return page;
        }
        return new([], null);
    }

    /// <summary>
    /// The folder around this key in which the worker gets no key: one below its queue, or the state of a queue.
    /// </summary>
    /// <returns>Null if there is none, or the query names that state.</returns>
    private string? SkippedFolderOf(ListedKey listed)
    {
        var (key, prefix) = (listed.Key.Text, query.Prefix);
        if (IsForClaims && IsFolder(prefix) && key.IndexOf(prefix[^1], prefix.Length) is >= 0 and var end)
            return key[..(end + 1)];
        return JobKey.QueueOf(key) is { } queue && queue.Length >= prefix.Length ? JobKey.StateFolderOf(queue) : null;
    }

    /// <returns>The prefix of the longer sequence that this entry belongs to; null if there is none.</returns>
    private async ValueTask<string?> OtherOfAsync(ListedKey listed)
    {
        if (query.Prefix == "" || SequenceKeys.PrefixOfEntry(listed.Key.Text) is not { } prefix
            || prefix.Length <= query.Prefix.Length)
            return null;
        if (_last.Prefix != prefix) _last = (prefix, await isSequence(prefix) && !await IsAskedForAsync(prefix));
        return _last.IsOther ? prefix : null;
    }

    /// <summary>
    /// Whether the query names the folder of a sequence, as "jobs/" does for "jobs/urgent/" and "jobs" for "jobs/". A
    /// prefix that is itself a sequence means only that sequence.
    /// </summary>
    private async ValueTask<bool> IsAskedForAsync(string sequence) =>
        (IsFolder(query.Prefix) || sequence.AsSpan(query.Prefix.Length) is "/" or ":")
        && !await isSequence(query.Prefix);
}
