using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// The rows that the write-ahead log adds to a database that is opened read-only, and so cannot replay the log itself.
/// A null value is a deleted row.
/// </summary>
/// <param name="withRegisters">Whether to keep the records of the keys too, and not only the meta rows.</param>
internal sealed class LoggedRows(RocksDatabase database, bool withRegisters)
{
    /// <summary>A write batch begins with a sequence number and the number of its operations.</summary>
    private const int BatchHeader = 12;

    public Dictionary<string, byte[]?> Meta { get; } = [];

    public SortedDictionary<string, byte[]?> Registers { get; } = new(KeyOrder.Instance);

    /// <summary>Whether a sweep has deleted all registers of the database.</summary>
    public bool IsSwept { get; private set; }

    /// <summary>Adds the operations of a RocksDB write batch. Its C interface cannot list range deletions.</summary>
    /// <exception cref="CodecException">The bytes are not a batch that <see cref="RocksBatch"/> can build.</exception>
    public void Apply(ReadOnlySpan<byte> batch)
    {
        var from = new ByteReader(batch);
        from.Take(BatchHeader);
        while (from.Remaining > 0)
        {
            var tag = (Tag)from.Byte();
            if (!Enum.IsDefined(tag)) throw new CodecException($"{tag} is not an operation of a write batch.");
            var family = tag is Tag.DeleteIn or Tag.PutIn or Tag.DeleteRangeIn ? from.Number() : 0;
            var key = from.Bytes(int.MaxValue);
            var isDeleted = tag is Tag.Delete or Tag.DeleteIn;
            var value = isDeleted ? [] : from.Bytes(int.MaxValue);
            IDictionary<string, byte[]?>? rows =
                family == database.Meta.Id ? Meta : family == database.Registers.Id && withRegisters ? Registers : null;
            if (rows is null) continue;
            if (tag is Tag.DeleteRange or Tag.DeleteRangeIn)
            {
                rows.Clear();
                IsSwept = true;
            }
            else
            {
                rows[Encoding.UTF8.GetString(key)] = isDeleted ? null : value.ToArray();
            }
        }
    }

    /// <summary>
    /// RocksDB's codes for the operations. Those with "In" name a column family other than the first.
    /// </summary>
    private enum Tag : byte
    {
        Delete = 0,
        Put = 1,
        DeleteIn = 4,
        PutIn = 5,
        DeleteRangeIn = 14,
        DeleteRange = 15,
    }
}
