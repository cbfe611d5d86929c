using System.Globalization;
using System.Text;

namespace OrleansKv.Backups;

/// <summary>The position of the next page of a snapshot listing. Any node can resume from it.</summary>
/// <param name="Cut">The id under which the replicas keep their snapshots; positive.</param>
/// <param name="Holders">The replicas that hold those snapshots, as a bit set.</param>
/// <param name="Bound">The bound that the listing has reached among the stored keys; empty at the start.</param>
internal sealed record ListingCursor(long Cut, uint Holders, string Bound)
{
    /// <summary>The length of the checksum, and of the dot that no cursor of an ordinary listing has.</summary>
    private const int ChecksumLength = 9;

    /// <param name="query">The query that the cursor was sent with.</param>
    /// <returns>Null if the text is not a cursor of a listing of that range and direction.</returns>
    public static ListingCursor? Parse(string text, ListQuery query)
    {
        if (text.Length <= ChecksumLength) return null;
        var position = text[ChecksumLength..];
        return text.StartsWith(ChecksumOf(position, query), StringComparison.Ordinal)
            && SnapshotCursor.Parse(position) is { } parsed
            ? new(parsed.Cut, parsed.Nodes, parsed.From)
            : null;
    }

    /// <summary>
    /// Encodes the cursor, with a checksum that also covers the query. A damaged cursor, or one of a backup or of
    /// another range, would otherwise skip or repeat keys unnoticed.
    /// </summary>
    /// <returns>Text that needs no escaping in a query.</returns>
    public string ToText(ListQuery query)
    {
        var position = new SnapshotCursor(Cut, Holders, InApplications: false, Bound).ToString();
        return ChecksumOf(position, query) + position;
    }

    private static string ChecksumOf(string position, ListQuery query) => Crc32C
        .Of(Encoding.UTF8.GetBytes($"{position}\0{query.Prefix}\0{query.From}\0{query.To}\0{query.Descending}"))
        .ToString("x8", CultureInfo.InvariantCulture) + ".";
}
