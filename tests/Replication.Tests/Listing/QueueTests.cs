using System.Collections.Concurrent;
using OrleansKv.Replication.Hosts;

namespace OrleansKv.Replication.Listing;

/// <summary>What listings cost where keys are deleted: counted in rows, not in seconds.</summary>
public sealed class QueueTests : IAsyncLifetime
{
    private const int Entries = 1200;
    private static readonly string[] Names = ["A", "B", "C"];
    private static readonly ListQuery First = new("q/", null, 1);

    private readonly HostCluster _cluster =
        new(Names) { Timing = new(Operation: 30_000, Round: 10_000, Suspicion: 30_000) };

    private int Scanned => _cluster.Gates.Values.Sum(gate => gate.Scanned);

    public async Task InitializeAsync()
    {
        foreach (var name in Names) _cluster.Gates[name] = new(_cluster.Disks[name]);
        foreach (var name in Names) await _cluster.StartAsync(name);
        await _cluster.ReadyAsync(Names);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory, Tier(2)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_key_behind_many_deleted_ones_costs_a_few_rows(bool descending)
    {
        await EachAsync(Enumerable.Range(0, Entries), i => _cluster.SetAsync("A", Name(i), "1"));
        var (kept, order) = (descending ? 0 : Entries - 1, Enumerable.Range(0, Entries).ToArray());
        new Random(1).Shuffle(order);
        await EachAsync(order.Where(i => i != kept), i => _cluster.DeleteAsync("B", Name(i)));
        await Poll.UntilAsync("a listing passes few rows", async () =>
        {
            var before = Scanned;
            var page = await _cluster["C"].Store.ListAsync(First with { Descending = descending }, default);
            Assert.Equal(Name(kept), Assert.Single(page.Keys).Key.Text);
            return Scanned - before <= 30;
        });

        await _cluster.SetAsync("A", Name(Entries / 2), "again");
        var again = await _cluster["C"].Store.ListAsync(First with { Descending = descending }, default);
        Assert.Equal(Name(Entries / 2), Assert.Single(again.Keys).Key.Text);
    }

    [Fact, Tier(2)]
    public async Task Workers_at_all_nodes_take_every_key_once_and_rarely_compete()
    {
        await EachAsync(Enumerable.Range(0, Entries), i => _cluster.SetAsync("A", Name(i), "1"));
        var (taken, attempts) = (new ConcurrentBag<string>(), 0);
        await Task.WhenAll(Enumerable.Range(0, 24).Select(worker => Task.Run(async () =>
        {
            var host = _cluster[Names[worker % 3]];
            while (await NextAsync(host) is var (key, entry))
            {
                Interlocked.Increment(ref attempts);
                var delete = Change.Delete(host.Ids.Next(), entry.Revision);
                if (await host.Store.ChangeAsync(key, delete, default) is Outcome.Committed) taken.Add(key.Text);
            }
        })));
        Assert.Equal(Enumerable.Range(0, Entries).Select(Name), taken.Order(StringComparer.Ordinal));
        Assert.InRange(attempts, Entries, 2 * Entries); // with the first key for all, about 24 times as many
    }

    [Fact]
    public async Task A_key_that_was_handed_out_and_not_deleted_is_handed_out_again()
    {
        await EachAsync([0, 1], i => _cluster.SetAsync("A", Name(i), "1"));
        for (var i = 0; i < 4; i++) Assert.NotNull(await NextAsync(_cluster["B"]));
        await _cluster.DeleteAsync("A", Name(0));
        await _cluster.DeleteAsync("A", Name(1));
        Assert.Null(await NextAsync(_cluster["B"]));
    }

    private static string Name(int number) => $"q/{number:d5}";

    private static async Task<ListedKey?> NextAsync(ReplicaHost host)
    {
        var page = await host.Store.ListAsync(First with { Mode = ListMode.Next }, default);
        Assert.Null(page.Error);
        return page.Keys.SingleOrDefault();
    }

    private static async Task EachAsync(IEnumerable<int> numbers, Func<int, Task<Outcome>> change)
    {
        foreach (var chunk in numbers.Chunk(100))
            Assert.All(await Task.WhenAll(chunk.Select(change)), one => Assert.IsType<Outcome.Committed>(one));
    }
}
