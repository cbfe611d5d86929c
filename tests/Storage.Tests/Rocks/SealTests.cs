using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <remarks>docs/internals/protocol/nodes.md, rules R74 and R75.</remarks>
public sealed class SealTests
{
    [Fact]
    public void A_seal_outlasts_a_restart_and_the_highest_ballot_covers_system_keys_once_all_are_counted()
    {
        var folder = Directory.CreateTempSubdirectory("seal");
        Assert.True(Key.TryCreateAny("_/tokens", out var own, out _));
        var (high, seal) = (Samples.PromisedOnly(90), new Ballot(7, Samples.A, 1, 0).Seal());
        try
        {
            StoreOpening.CreateEmpty(folder.FullName, Samples.A, StoreOptions.Default, DiskLevels.Totals - 1);
            using (var first = RocksStore.Open(folder.FullName, Samples.A))
                first.Commit(new()
                {
                    State = new(3, default) { Seal = seal, Reconciled = seal },
                    Rows = { [own] = high, [Key.From("k")] = Samples.Accepted(2, "v") },
                });
            using var store = RocksStore.Open(folder.FullName, Samples.A);
            Assert.Equal((3, seal, null), (store.State.Epoch, store.State.Seal, store.HighestOfAll));
            Assert.Equal(seal, store.State.Reconciled);
            while (store.WarmUpStep()) Assert.Null(store.HighestOfAll);
            Assert.Equal(high.Promised, store.HighestOfAll?.Ballot);
            Assert.Equal(own, store.Heads(null)[0].Key);
            Assert.Equal(store.Read(Key.From("k"))!.Accepted, Assert.Single(store.Heads(own.Text)).Accepted);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
