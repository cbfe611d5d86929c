using System.Runtime.CompilerServices;

namespace OrleansKv;

/// <summary>
/// Lists folders and deletes ranges page by page. A page comes from a node, or from a <see cref="FolderWalk"/>.
/// </summary>
internal abstract class FolderPages
{
    /// <summary>Lists the entries of all pages, and merges the parts of a folder that spans several pages.</summary>
    public async IAsyncEnumerable<FolderEntry> EntriesAsync(
        FolderQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        FolderEntry? open = null;
        string? cursor = null;
        do
        {
            (var entries, cursor) = await ReadAsync(query, cursor, Limits.PageKeys, cancellation).ConfigureAwait(false);
            foreach (var entry in entries)
            {
                var continues = entry.Name == open?.Name;
                if (open is not null && !continues) yield return open;
                open = continues ? open!.Plus(entry) : entry;
            }
        }
        while (cursor is not null);
        if (open is not null) yield return open;
    }

    /// <summary>Deletes all keys of a range, page by page, and returns their number.</summary>
    /// <param name="report">Gets the number of deleted keys after each step.</param>
    /// <exception cref="KeyValueException">Some keys may be left.</exception>
    public async Task<long> DeleteAllAsync(KeyRange range, Action<long> report, CancellationToken cancellation)
    {
        var (total, cursor) = (0L, (string?)null);
        do
        {
            (var deleted, cursor, var failure) = await DeleteAsync(range, cursor, cancellation).ConfigureAwait(false);
            failure?.OrThrow(range.Prefix);
            report(total += deleted);
        }
        while (cursor is not null);
        return total;
    }

    /// <summary>Deletes the given keys, each independently of the others.</summary>
    /// <returns>
    /// The number of keys deleted, the number before the first failure, and a failure, preferably an unknown outcome.
    /// </returns>
    public async Task<(int Deleted, int Done, WriteResult? Failure)> DeleteEachAsync(
        string[] keys, CancellationToken cancellation)
    {
        var results = keys.Length == 0 ? [] : await SendDeletesAsync(keys, cancellation).ConfigureAwait(false);
        return (
            results.Count(one => one is WriteResult.Committed), results.TakeWhile(IsGone).Count(),
            results.Where(one => !IsGone(one)).MaxBy(one => one is WriteResult.Unknown));

        static bool IsGone(WriteResult result) => result is WriteResult.Committed or WriteResult.ConditionFailed;
    }

    /// <inheritdoc cref="FolderWalk.ReadAsync"/>
    public abstract Task<(IReadOnlyList<FolderEntry> Entries, string? Cursor)> ReadAsync(
        FolderQuery query, string? cursor, int limit, CancellationToken cancellation);

    /// <inheritdoc cref="FolderWalk.DeleteAsync"/>
    public abstract Task<(int Deleted, string? Cursor, WriteResult? Failure)> DeleteAsync(
        KeyRange range, string? cursor, CancellationToken cancellation);

    protected abstract Task<WriteResult[]> SendDeletesAsync(string[] keys, CancellationToken cancellation);
}
