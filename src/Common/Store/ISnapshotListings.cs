using OrleansKv.Backups;

namespace OrleansKv;

/// <summary>Listings whose pages all show what was committed at one instant (rules R200 to R204).</summary>
internal interface ISnapshotListings
{
    /// <summary>Takes the snapshots for a listing. While clients write, that may take about a second.</summary>
    /// <param name="query">The range of stored keys.</param>
    /// <param name="reader">The name of a non-admin caller, whose listings are limited; null for an admin.</param>
    /// <returns>The cursor of the first page, or else why there is none at present.</returns>
    Task<(ListingCursor? Start, string? Problem)> BeginAsync(
        ListQuery query, string? reader, CancellationToken cancellationToken);

    /// <summary>Reads or counts one page. Deleted keys that have a history may be among its records.</summary>
    /// <param name="query">The range of stored keys. The cursor can only narrow it.</param>
    Task<SnapshotPage> ReadAsync(ListQuery query, ListingCursor cursor, CancellationToken cancellationToken);
}
