namespace OrleansKv.Storage.Tests;

/// <remarks>docs/internals/protocol/slowness.md, rule R158.</remarks>
public sealed class FetchTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(300), InlineData(100_000)] // in a table, and in a blob file
    public void A_row_on_the_disk_is_in_memory_once_it_was_fetched(int bytes)
    {
        using (var first = RocksStore.Open(_folder.Path, Samples.A))
        {
            first.PutAll(Samples.Keys(100), revision: 1, new string('v', bytes));
            first.Flush();
        }
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var key = Samples.Key(50);

        Assert.False(store.IsInMemory(key));
        Assert.False(store.IsInMemory(key)); // asking has read nothing
        store.Fetch(key);

        Assert.True(store.IsInMemory(key));
        Assert.False(store.IsInMemory(Samples.Key(1)));
        Assert.True(store.IsInMemory(Key.From($"{Samples.Key(1)}-absent"))); // the filter rules it out
    }
}
