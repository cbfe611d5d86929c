using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Backups;

/// <summary>The position of the next page of a point-in-time backup. Any node can resume from it.</summary>
/// <param name="Cut">The id under which the replicas keep their snapshots; positive.</param>
/// <param name="Nodes">The replicas that hold those snapshots, as a bit set.</param>
/// <param name="InApplications">Whether the ordinary keys are done, and those of applications are being read.</param>
/// <param name="From">The stored keys below this bound are done.</param>
internal sealed record SnapshotCursor(long Cut, uint Nodes, bool InApplications, string From)
{
    private const int HeadBytes = 8 + 4 + 1;

    /// <returns>Null if the text is not a cursor.</returns>
    public static SnapshotCursor? Parse(string text)
    {
        if (!Base64Url.IsValid(text, out var length) || length is < HeadBytes or > HeadBytes + Limits.KeyBytes + 1)
            return null;
        var bytes = new byte[length];
        if (Base64Url.DecodeFromChars(text, bytes, out _, out _) != System.Buffers.OperationStatus.Done) return null;
        var cut = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        var nodes = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8));
        return cut > 0 && nodes != 0 && bytes[12] <= 1 && Utf8.IsValid(bytes.AsSpan(HeadBytes))
            ? new(cut, nodes, bytes[12] == 1, Encoding.UTF8.GetString(bytes.AsSpan(HeadBytes)))
            : null;
    }

    /// <returns>Text that needs no escaping in a query.</returns>
    public override string ToString()
    {
        byte[] bytes = [.. new byte[HeadBytes], .. Encoding.UTF8.GetBytes(From)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Cut);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Nodes);
        bytes[12] = InApplications ? (byte)1 : (byte)0;
        return Base64Url.EncodeToString(bytes);
    }
}
