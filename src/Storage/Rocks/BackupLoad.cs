using OrleansKv.Backups;
using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// Creates a store with the entries of a backup (rule R86). The rows depend only on the file and on the floor that
/// the nodes have agreed on (rule R179), not on the node or its clock. All replicas then hold the same entry under the
/// same ballot, so each entry is chosen.
/// </summary>
/// <remarks>
/// Batches bypass the write-ahead log, and the file need not be sorted. Ingesting sorted files would save only about
/// 20%, because most of the time is spent decompressing and compressing.
/// </remarks>
internal static class BackupLoad
{
    /// <summary>The size of a write batch: small enough that its rows are garbage collected in gen 0.</summary>
    private const int BatchBytes = 256 * 1024;

    /// <summary>The ballot of all loaded entries. Its boot number 0 puts it below every proposer's ballot.</summary>
    private static readonly Ballot Loaded = new(1, new(1), Boot: 0, Seq: 1);

    /// <summary>The <see cref="StoreOrigin.Digest"/> of a store that was loaded from this backup.</summary>
    public static Guid DigestOf(BackupHeader header) => new(header.Digest.Span[..16]);

    /// <summary>Creates the database in the folder, and fills it from the backup.</summary>
    /// <param name="header">The header of the file, with the revision floor to load it at.</param>
    /// <param name="entries">All entries of the file. If enumerating them throws, no store is created.</param>
    internal static void Run(
        string folder, NodeId node, StoreOptions options, BackupHeader header, IEnumerable<BackupItem.Entry> entries,
        PolicyTable policies) =>
        StoreOpening.Create(folder, options, (database, writer) =>
        {
            var floor = header.Totals.HighestRevision;
            var batch = new List<StoredRow>();
            var bytes = 0;
            var rows = 0L;
            var keys = new LiveKeys(isComplete: true);
            var previous = default(Key);
            var isSorted = true;
            var census = default(KeyCensus);
            foreach (var entry in entries.Where(saved => !saved.IsTransient).Select(saved => saved.AsRestored()))
            {
                if (entry is null) continue;
                isSorted = isSorted && (rows == 0 || Precedes(previous, entry.Key));
                previous = entry.Key;
                batch.Add(new(entry.Key, RegisterOf(entry, floor + 1), ++rows));
                Count(batch[^1]);
                if ((bytes += batch[^1].BytesOnDisk) < BatchBytes) continue;
                writer.Load(batch);
                batch.Clear();
                bytes = 0;
            }
            if (policies.Policies.Count > 0 || !policies.Restores.IsEmpty)
            {
                var table = new BackupItem.Entry(PolicyTable.Key, new(policies.ToBytes(), Value.Binary), floor, 0);
                batch.Add(new(table.Key, RegisterOf(table, floor + 1), ++rows));
                Count(batch[^1]);
            }
            writer.Load(batch);
            // A duplicate key would leave two change rows for one register, and wrong totals. A sorted file has none.
            if (!isSorted && CountRegisters(database) != rows) throw new FormatException("it has a key twice");
            var state = CommittedState.Nothing with
            {
                // Keys that are not in the file must also continue above every revision issued before the backup (R85).
                State = ReplicaState.Initial with { Floor = new(Ballot.None, floor) },
                LastChange = rows,
                Count = rows,
                Level = FeatureLevel.Oldest,
                Census = new(census, IsWhole: true),
                Origin = new(DigestOf(header), rows, floor),
            };
            writer.LoadMeta(state);
            var identity = StoreOpening.NewIdentity(node);
            new KeySummary(folder, identity.DiskId).SaveLast(state, keys);
            return new(identity, state);

            void Count(StoredRow row)
            {
                keys.AddLoaded(row);
                census = census.After(row.Key, null, row.Register, ReplicaState.Initial.Epoch);
            }
        });

    /// <summary>
    /// Builds the register of a backup's entry. Expired entries are loaded too, because nodes that load the file at
    /// different times must get the same rows.
    /// </summary>
    private static Register RegisterOf(BackupItem.Entry entry, long revision)
    {
        var epoch = ClearEpochs.Of(entry.Key, ReplicaState.Initial.Epoch);
        return new(Loaded, Loaded, entry.ToEntry(epoch, revision));
    }

    /// <summary>
    /// Whether two keys are in strictly ascending backup order: ordinary keys first, then those of applications.
    /// </summary>
    private static bool Precedes(Key first, Key second) => first.IsOfApplication == second.IsOfApplication
        ? KeySpan.IsBelow(first.Text, second.Text)
        : second.IsOfApplication;

    private static long CountRegisters(RocksDatabase database)
    {
        var count = 0L;
        using var keys = database.Registers.Keys(KeySpan.All);
        for (keys.Begin(descending: false); keys.IsValid; keys.Next()) count++;
        database.Check(keys);
        return count;
    }
}
