using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>Damage that an open store meets is an error, and a loss of the disk for good.</summary>
/// <remarks>docs/storage.md, Damage.</remarks>
public sealed class RuntimeDamageTests : IDisposable
{
    private const int Rows = 200;

    private static readonly StoreOptions Options = StoreOptions.Default with { CacheBytes = 0 };

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    public static TheoryData<string> Uses => ["read", "list", "changes", "commit"];

    [Theory]
    [MemberData(nameof(Uses))]
    public void It_is_an_error_in_every_operation_and_the_next_start_has_no_vote_even_if_it_does_not_see_it(string use)
    {
        Dictionary<string, byte[]> whole;
        Fill();
        using (var store = RocksStore.Open(_folder.Path, Samples.A, Options))
        {
            whole = Damage.Everywhere(_folder);
            var met = Assert.Throws<StoreException>(() => Use(store, use));
            Assert.True(met.IsDamage);
            Assert.Contains("Treat this disk as lost", met.Message, StringComparison.Ordinal);
            Assert.DoesNotContain('\n', met.Message);
            Assert.Equal(met.Message, store.Loss);
        }
        foreach (var (file, bytes) in whole) File.WriteAllBytes(file, bytes);
        for (var i = 0; i < 2; i++)
        {
            using var again = RocksStore.Open(_folder.Path, Samples.A);
            Assert.Contains("is damaged", again.Loss, StringComparison.Ordinal);
            Assert.Equal(Rows, again.Scan("", null, 1000).Count);
        }
    }

    [Fact]
    public void A_record_of_damage_that_is_itself_damaged_is_a_loss()
    {
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        var mark = File.ReadAllBytes(_folder.Mark);
        Assert.Equal((2 * 4096) + 1024, mark.Length); // the place is there before it is needed
        mark[2 * 4096 + 5] = 1;
        File.WriteAllBytes(_folder.Mark, mark);
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        Assert.Contains("itself damaged", store.Loss, StringComparison.Ordinal);
    }

    [Fact]
    public void Damage_that_cannot_be_recorded_is_reported_as_such()
    {
        Fill();
        var folder = StoreFolder.Lock(_folder.Path);
        var open = StoreOpening.Open(
            folder, Samples.A, Options, StoreOpening.Inspect(_folder.Path, Options));
        using var store = new RocksStore(folder, open, Options);
        open.Mark.Dispose();
        Damage.Everywhere(_folder);
        var met = Assert.Throws<StoreException>(() => Use(store, "read"));
        Assert.True(met.IsDamage);
        Assert.Contains("could not be recorded", met.Message, StringComparison.Ordinal);
    }

    private static void Use(RocksStore store, string use)
    {
        switch (use)
        {
            case "read":
                for (var i = 0; i < Rows; i++) Assert.Equal(Row(i), store.Read(Samples.Key(i)));
                break;
            case "list":
                Assert.Equal(Rows, store.Scan("", null, 1000).Count);
                break;
            case "changes":
                Assert.Equal(Rows, store.Changes(0, 1000).Count);
                break;
            default:
                for (var i = 0; i < Rows; i++) store.Put(Samples.Key(i), Samples.Accepted(i + 1000, "new"));
                break;
        }
    }

    private static Register Row(int i) => Samples.Accepted(i + 1, new string('v', 50 + i));

    /// <summary>A store with its rows in files; the next one that opens it has nothing of them in memory.</summary>
    private void Fill()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Options);
        for (var i = 0; i < Rows; i++) store.Put(Samples.Key(i), Row(i));
        store.Flush();
    }
}
