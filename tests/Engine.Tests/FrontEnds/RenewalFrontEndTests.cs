using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Watches that skip renewals, through the .NET clients and the store's grain (rule R156).</summary>
[Collection(nameof(FrontEndNode)), Tier(2)]
public sealed class RenewalFrontEndTests(FrontEndNode node)
{
    private static readonly TimeSpan Life = TimeSpan.FromHours(1);

    public static TheoryData<string> FrontEnds => ["HTTP", "Orleans", "embedded"];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_touch_is_left_out_and_another_value_or_type_is_not(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        var prefix = $"services/{frontEnd}/";
        await client.SetStringAsync(prefix + "a", "1");
        using var limit = new CancellationTokenSource(Poll.Patience);
        await using var puts = client.WatchAsync(prefix, new() { Snapshot = true, SkipRenewals = true })
            .OfType<StoreEvent.Put>().GetAsyncEnumerator(limit.Token);
        await SeesAsync("a", Value.FromText("1"));

        await client.TryTouchAsync(prefix + "a", Life);
        await client.SetStringAsync(prefix + "b", "after the touch");
        await SeesAsync("b", Value.FromText("after the touch"));
        foreach (var value in new[] { Value.FromJson(1), Value.FromJson(2) })
        {
            await client.TrySetAsync(prefix + "a", value);
            await client.TryTouchAsync(prefix + "a", Life);
            await SeesAsync("a", value);
        }

        async Task SeesAsync(string name, Value value)
        {
            Assert.True(await puts.MoveNextAsync());
            Assert.Equal((prefix + name, value), (puts.Current.Key, puts.Current.Value));
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public void A_watch_of_histories_cannot_skip_renewals(string frontEnd) => Assert.Throws<ArgumentException>(
        "options", () => ClientOf(frontEnd).WatchAsync("", new() { History = true, SkipRenewals = true }));

    [Fact]
    public async Task A_value_whose_page_was_lost_does_not_count_as_delivered()
    {
        var ready = await NextPageAsync(null);
        await ClientOf("Orleans").SetStringAsync("lost-page", "1");
        Assert.Equal(WatchKind.Put, (await NextPageAsync(ready)).Events[^1].Kind);
        Assert.Equal(WatchKind.Put, (await NextPageAsync(ready)).Events[^1].Kind);

        Task<WatchPage> NextPageAsync(WatchPage? last) => node.Grains.GetStore().WatchAsync(new KeyWatch
        {
            Prefix = "lost-page",
            SkipRenewals = true,
            Token = last?.Events[^1].Token,
            Session = last?.Session ?? Guid.Empty,
            Wait = TimeSpan.MaxValue,
        });
    }

    [Fact]
    public async Task A_node_with_many_watches_asks_for_longer_calls_which_outlast_the_timeout_of_other_calls()
    {
        var store = node.Grains.GetStore();
        var first = await store.WatchAsync(new KeyWatch { Prefix = "never" });
        var ask = new KeyWatch { Prefix = "never", Token = first.Events[^1].Token, Wait = TimeSpan.FromSeconds(7) };
        var pages = await Task.WhenAll(Enumerable.Range(0, 1200).Select(_ => store.WatchAsync(ask)));
        Assert.Contains(pages, page => page.Events is [{ Kind: WatchKind.Idle }] && page.NextWait > first.NextWait);
    }

    private IKeyValueClient ClientOf(string frontEnd) => ((ClientFrontEnd)node.Open(frontEnd)).Client;
}
