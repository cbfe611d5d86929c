using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>The next changes that concern a watch.</summary>
/// <param name="Start">The watch has nothing to deliver up to this change number, whatever was erased since.</param>
/// <param name="End">The page covers everything up to this change number.</param>
/// <param name="IsRecent">Whether the page is from memory, and so omits no key that has since changed again.</param>
internal readonly record struct FeedPage(IReadOnlyList<Changed> Changes, long Start, long End, bool IsRecent);

/// <summary>A key that this replica stored under a change number.</summary>
internal readonly record struct Changed(long Change, Key Key)
{
    /// <summary>The rows that have an entry: a bare promise is not an event.</summary>
    public static IEnumerable<Changed> In(IEnumerable<ChangedKey> rows) =>
        rows.Where(row => !row.Accepted.IsNone).Select(row => new Changed(row.Change, row.Key));
}
