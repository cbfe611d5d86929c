using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace OrleansKv.Providers.Tests;

/// <summary>The grains of a type, by pages.</summary>
public sealed class StoredGrainTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly GrainType Account = Grain().Type;

    /// <summary>The silo need not run.</summary>
    private IServiceProvider Services => field ??= Build(builder => builder.UseOrleans(silo => silo
        .UseLocalhostClustering(serviceId: Service).AddOrleansKvGrainStorageAsDefault(o => Connect(o.Http)))).Services;

    private IStoredGrains Subject => Services.GetRequiredService<IStoredGrains>();

    [Fact]
    public async Task Each_grain_of_the_type_is_listed_once_whatever_its_key_its_states_and_the_size_of_the_pages()
    {
        GrainId[] grains =
        [
            Grain("a"), Grain("a!"), Grain("a/b"), Grain("a0"), Grain("%2F \u20ac"), Grain(".."),
            new(Account, new([0xff])), new(Account, GrainIdKeyExtensions.CreateIntegerKey(-7, "x")),
            new(Account, GrainIdKeyExtensions.CreateGuidKey(Guid.NewGuid())),
        ];
        foreach (var (i, grain) in grains.Index())
            await Task.WhenAll(Enumerable.Range(0, 1 + (i % 3)).Select(name => WriteAsync(grain, $"s{name}", i)));
        await WriteAsync(GrainId.Create("account2", "a"), "s1", -1);
        var withSecond = grains.Index().Where(grain => grain.Index % 3 > 0).Select(g => (g.Item, (long)g.Index));

        foreach (var limit in new[] { 1, 2, 1000 })
        {
            var ids = await PagesAsync(limit, cursor => Subject.ListPageAsync(Account, cursor, limit));
            Assert.Equal(grains.Order(), ids.Order());
            var states =
                await PagesAsync(limit, cursor => Subject.ListStatesPageAsync<Balance>(Account, "s1", cursor, limit));
            Assert.Equal(withSecond.Order(), states.Select(grain => (grain.Id, grain.State.Amount)).Order());
        }
        Assert.Equal(grains.Length, await Subject.ListAsync(Account).CountAsync());
        Assert.Empty(await Subject.ListAsync(GrainType.Create("acc")).ToListAsync());
    }

    [Fact, Tier(2)]
    public async Task Large_states_are_listed_whole_and_shorten_a_page()
    {
        var note = new string('n', Limits.PageBytes);
        foreach (var key in new[] { "a", "b" }) await WriteAsync(Grain(key), "s", 1, note);
        Assert.Single((await Subject.ListStatesPageAsync<Balance>(Account, "s")).Items);
        var all = await Subject.ListStatesAsync<Balance>(Account, "s").ToListAsync();
        Assert.Equal([note, note], all.Select(grain => grain.State.Note));
    }

    [Fact]
    public async Task A_grain_whose_key_is_stored_as_a_hash_is_reported()
    {
        await WriteAsync(Grain(new('k', 300)), "s", 1);
        var page = await Subject.ListPageAsync(Account);
        Assert.Empty(page.Items);
        Assert.Contains(Assert.Single(page.Unlisted), Assert.Single(Log.Lines));
    }

    [Fact]
    public async Task A_wrong_cursor_limit_or_type_is_refused()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => Subject.ListPageAsync(Account, "state/other/a0"));
        await Assert.ThrowsAsync<ArgumentException>(() => Subject.ListPageAsync(default));
        foreach (var limit in new[] { 0, 1001 })
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => Subject.ListPageAsync(Account, null, limit));
    }

    private static async Task<List<T>> PagesAsync<T>(int limit, Func<string?, Task<StoredGrainPage<T>>> fetch)
    {
        var all = new List<T>();
        for (var page = await fetch(null); ; page = await fetch(page.Cursor))
        {
            all.AddRange(page.Items);
            Assert.InRange(page.Items.Count, page.Cursor is null ? 0 : limit, limit);
            if (page.Cursor is null) return all;
        }
    }

    private Task WriteAsync(GrainId grain, string name, long amount, string? note = null) =>
        Services.GetRequiredKeyedService<IGrainStorage>("Default")
            .WriteStateAsync(name, grain, new GrainState<Balance>(new() { Amount = amount, Note = note }));
}
