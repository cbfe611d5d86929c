using System.Text;

namespace OrleansKv.Storage;

/// <summary>
/// Chooses the key at which slow passes over a store begin. A node that always restarts before a pass ends would
/// otherwise check the same keys each time, and never the last ones.
/// </summary>
internal static class PassStart
{
    /// <summary>
    /// The fraction of the keys by which the starting point moves with each restart. Multiples of the golden ratio
    /// spread evenly, however many there are.
    /// </summary>
    private const double GoldenRatio = 0.6180339887498949;

    /// <summary>
    /// Chooses the key at which passes begin in this run of the node. Reads the keys of about one SST file.
    /// </summary>
    /// <param name="boot">The node's current boot number.</param>
    /// <returns>The key in UTF-8; empty to begin at the first key.</returns>
    public static byte[] KeyFor(RocksDatabase database, long boot)
    {
        using var use = database.Use();
        var tables = EstimateUnknownRows(database.RegisterTables());
        var skipped = (long)(boot * GoldenRatio % 1 * tables.Sum(table => table.Rows));
        foreach (var table in tables.OrderBy(table => Encoding.UTF8.GetString(table.FirstKey), KeyOrder.Instance))
        {
            if (skipped < table.Rows) return KeyAfter(database, table.FirstKey, skipped);
            skipped -= table.Rows;
        }
        return [];
    }

    /// <summary>Assumes that the rows of tables without a count have the same average size as the others.</summary>
    private static List<RocksDatabase.Table> EstimateUnknownRows(List<RocksDatabase.Table> tables)
    {
        var countedBytes = tables.Where(table => table.Rows > 0).Sum(table => table.Bytes);
        var rowsPerByte = tables.Sum(table => table.Rows) / Math.Max(1.0, countedBytes);
        return tables.ConvertAll(table =>
            table.Rows > 0 ? table : table with { Rows = (long)Math.Ceiling(table.Bytes * rowsPerByte) });
    }

    private static byte[] KeyAfter(RocksDatabase database, byte[] first, long skipped)
    {
        using var keys = database.Registers.Keys(KeySpan.All);
        keys.Seek(first);
        for (var i = 0L; i < skipped && keys.IsValid; i++) keys.Next();
        database.Check(keys);
        return keys.IsValid ? keys.Key.ToArray() : [];
    }
}
