namespace OrleansKv.Storage;

/// <summary>
/// Converts a store of an older format. The old file is deleted once everything in it was found in the new database.
/// </summary>
internal static class Conversion
{
    private const int BatchRows = 1000;

    /// <exception cref="StoreException">The old store is damaged or another node's; it is left as it is.</exception>
    public static void Run(string folder, NodeId node, StoreOptions options)
    {
        using (var legacy = new LegacyStore(folder))
        {
            var (identity, state) = legacy.Meta;
            if (identity.Node != node) throw StoreErrors.OtherNode(folder, identity.Node);
            options.Converting?.Invoke(0);
            var progress = new Steps(state.Count, options.Converting);
            legacy.Check();
            StoreOpening.Create(folder, options, (database, writer) =>
            {
                foreach (var rows in progress.Count(legacy.Rows()).Chunk(BatchRows)) writer.Load(rows);
                writer.LoadMeta(state);
                Verify(folder, legacy, database, progress);
                return legacy.Meta;
            });
        }
        LegacyStore.Delete(folder);
        options.Converting?.Invoke(100);
    }

    private static void Verify(string folder, LegacyStore legacy, RocksDatabase database, Steps progress)
    {
        var count = 0L;
        using var changes = database.Changes.Rows();
        changes.SeekToFirst();
        foreach (var row in progress.Count(legacy.Rows()))
        {
            count++;
            var isChange = changes.IsValid
                && ChangeRow.Read(changes.Key, changes.Value, folder)
                    == ChangedKey.Of(row.Change, row.Key, row.Register!);
            if (!isChange || database.Registers.Find(System.Text.Encoding.UTF8.GetBytes(row.Key.Text)) != row)
                throw StoreErrors.NotConverted(folder, $"{row.Key} of change {row.Change} differs");
            changes.Next();
        }
        if (changes.IsValid || count != legacy.Meta.State.Count)
            throw StoreErrors.NotConverted(folder, $"{legacy.Meta.State.Count} rows were expected, {count} were found");
    }

    /// <summary>
    /// Reports the progress of a conversion in percent. Every row counts twice: when written, and when verified.
    /// </summary>
    private sealed class Steps(long rows, Action<int>? tell)
    {
        private long _done;
        private int _percent;

        public IEnumerable<StoredRow> Count(IEnumerable<StoredRow> pass)
        {
            foreach (var row in pass)
            {
                yield return row;
                var percent = (int)Math.Min(99, 100 * ++_done / Math.Max(1, 2 * rows));
                if (percent > _percent) tell?.Invoke(_percent = percent);
            }
        }
    }
}
