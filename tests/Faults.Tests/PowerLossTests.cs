using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Faults;

/// <summary>
/// One store whose machine loses power. After a kill, the page cache of the system still has everything that was
/// written; here, only what was synced is left.
/// </summary>
/// <remarks>docs/internals/protocol/registers.md, rule R5.</remarks>
public sealed class PowerLossTests : IDisposable
{
    private const int Commits = 50;

    private static readonly NodeId A = NodeId.Parse("A");

    private readonly TestDisk _disk = new(96);

    public void Dispose() => _disk.Dispose();

    [DiskFact]
    public void Every_commit_that_has_returned_survives_a_power_failure()
    {
        const string Unsynced = "unsynced";
        using (var store = RocksStore.Open(Path.Combine(_disk.Folder, "data"), A))
        {
            for (var i = 1; i <= Commits; i++) Put(store, i);
            // The next sync of any file might include it.
            File.WriteAllText(Path.Combine(_disk.Folder, Unsynced), "text");
            _disk.LosePower();
        }

        using var after = _disk.Restarted();
        // Otherwise the copy would have what was never synced, and this test could not fail.
        Assert.False(new FileInfo(Path.Combine(after.Folder, Unsynced)) is { Exists: true, Length: > 0 });
        using var found = RocksStore.Open(Path.Combine(after.Folder, "data"), A);
        Assert.Null(found.Loss);
        Assert.Equal(Commits, found.Count);
        for (var i = 1; i <= Commits; i++) Assert.Equal(i, found.Read(KeyOf(i))?.Entry?.Revision);
    }

    private static Key KeyOf(int number) => Key.From($"key-{number}");

    private static void Put(RocksStore store, int number)
    {
        var ballot = new Ballot(number, A, 1, 1);
        var batch = new StoreBatch();
        batch.Rows.Add(KeyOf(number), new(ballot, ballot, new(1, number, new("1"u8.ToArray(), Value.Json), 0, 0, [])));
        store.Commit(batch);
    }
}
