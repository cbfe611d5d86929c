using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Lists, measures, searches and deletes folders of keys.</summary>
/// <remarks>
/// Over HTTP the nodes do the work. Other clients list the keys themselves, and for sizes fetch their values. Each step
/// has the deadline of one operation.
/// </remarks>
public static class FolderCalls
{
    /// <summary>
    /// Lists the keys and folders directly in a folder, or the keys that match a search, in byte order. The listing is
    /// not a snapshot.
    /// </summary>
    /// <exception cref="ArgumentException">The query is not valid; thrown by the call itself.</exception>
    /// <exception cref="StoreUnavailableException">No node answered a page in time.</exception>
    public static IAsyncEnumerable<FolderEntry> ListFolderAsync(
        this IKeyValueClient client, FolderQuery query, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(query);
        Key.CheckPrefix(query.Prefix);
        if (query.Problem is { } problem) throw new ArgumentException(problem, nameof(query));
        return PagesOf(client).EntriesAsync(query, cancellationToken);
    }

    /// <summary>
    /// Deletes the keys of a range one by one, not atomically. A key that is written meanwhile may remain. The keys in
    /// which sequences record their last position are kept, unless the prefix begins with "_sequences/".
    /// </summary>
    /// <param name="range">The keys to delete. The range must have a prefix, or both bounds.</param>
    /// <param name="progress">Gets the number of keys deleted so far.</param>
    /// <returns>The number of deleted keys, not counting deletes whose response was lost.</returns>
    /// <exception cref="ArgumentException">The range is not valid.</exception>
    /// <exception cref="KeyValueException">A step failed. Earlier ones have taken effect: retry the call.</exception>
    public static Task<long> DeleteRangeAsync(
        this IKeyValueClient client, KeyRange range, IProgress<long>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(range);
        ListQuery.Of(range, 1).Checked();
        if (FolderWalk.ProblemOfDelete(range) is { } problem) throw new ArgumentException(problem, nameof(range));
        return PagesOf(client).DeleteAllAsync(range, deleted => progress?.Report(deleted), cancellationToken);
    }

    /// <inheritdoc cref="DeleteRangeAsync(IKeyValueClient, KeyRange, IProgress{long}?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means progress
    public static Task<long> DeleteRangeAsync(
        this IKeyValueClient client, KeyRange range, CancellationToken cancellationToken) =>
        DeleteRangeAsync(client, range, progress: null, cancellationToken);

    private static (FolderEntry[], string?) KeysOf(EntryPage page) =>
        ([.. page.Entries.Select(entry => FolderEntry.OfKey(entry.Key, entry.ValueOrNull))], page.Cursor);

    /// <summary>The results of the deletes that a client has sent for one step.</summary>
    /// <exception cref="OutcomeUnknownException">A delete may still be on its way.</exception>
    internal static WriteResult[] ResultsOf(IEnumerable<BatchResult> batch)
    {
        var results = batch
            .Select(one => one is BatchResult.Refused no ? throw no.Reason : ((BatchResult.Written)one).Result)
            .ToArray();
        // The walk must not go on to report success: a late delete would remove what the caller stores afterward.
        results.FirstOrDefault(one => one is WriteResult.Unknown)?.OrThrow("these keys");
        return results;
    }

    private static FolderPages PagesOf(IKeyValueClient client) =>
        (client as IFolderClient)?.Folders ?? new Walk(client);

    private sealed class Walk(IKeyValueClient client) : FolderWalk
    {
        protected override async Task<(FolderEntry[] Keys, string? Next)> ListAsync(
            ListQuery query, bool sizes, CancellationToken cancellation) =>
            KeysOf(await client.ListPageAsync(query, sizes, cancellation).ConfigureAwait(false));

        protected override async Task<WriteResult[]> SendDeletesAsync(string[] keys, CancellationToken cancellation) =>
            ResultsOf(await client.BatchAsync([.. keys.Select(k => new BatchOperation.Delete(k))], null, cancellation)
                .ConfigureAwait(false));
    }
}

/// <summary>
/// A client that can have the nodes list and delete folders, instead of going through the keys itself.
/// </summary>
internal interface IFolderClient
{
    FolderPages Folders { get; }
}
