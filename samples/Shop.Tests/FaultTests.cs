using System.Net;

namespace Shop.Tests;

/// <summary>The tests share one shop. Each has a tenant of its own, and its faults end with it.</summary>
public sealed class FaultTests(RunningShop shop) : IClassFixture<RunningShop>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => shop.Store.EndFaultsAsync();

    [Fact]
    public async Task The_shop_sells_while_a_node_is_dead_and_the_node_catches_up()
    {
        await DeliverAsync("north", 10);
        var owner = shop.Store.OwnerOf("north/tea/stock");

        await owner.KillAsync();
        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync("north", order: 1, count: 3));

        await owner.RestartAsync();
        await shop.Store.WaitUntilReplicasAgreeAsync();
        Assert.Equal("7", await owner.GetLocalStringAsync("north/tea/stock"));
    }

    [Theory]
    [InlineData("south", true), InlineData("east", false)]
    public async Task An_order_that_is_repeated_after_an_unknown_outcome_is_sold_once(string tenant, bool applied)
    {
        await DeliverAsync(tenant, 10);

        shop.Store.MakeNextWriteUnknown($"{tenant}/tea/stock", applied);
        Assert.Equal(HttpStatusCode.GatewayTimeout, await OrderAsync(tenant, order: 1, count: 3));

        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync(tenant, order: 1, count: 3));
        Assert.Equal("7", await shop.Http.GetStringAsync($"{tenant}/products/tea"));
    }

    [Fact]
    public async Task Of_two_orders_that_have_both_seen_the_last_item_only_one_gets_it()
    {
        await DeliverAsync("center", 1);

        var held = shop.Store.HoldNextWrite("center/tea/stock");
        var slow = OrderAsync("center", order: 1, count: 1);
        await held.WaitUntilHeldAsync();
        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync("center", order: 2, count: 1));

        await held.ReleaseAsync();
        Assert.Equal(HttpStatusCode.Conflict, await slow);
    }

    [Fact]
    public async Task The_last_item_is_not_sold_again_by_a_node_that_missed_the_sale()
    {
        await DeliverAsync("west", 1);
        await shop.Store.WaitUntilReplicasAgreeAsync();
        var owner = shop.Store.OwnerOf("west/tea/stock");

        await owner.CutOffAsync();
        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync("west", order: 1, count: 1));
        Assert.Equal("1", await owner.GetLocalStringAsync("west/tea/stock"));

        await owner.HealAsync();
        Assert.Equal(HttpStatusCode.Conflict, await OrderAsync("west", order: 2, count: 1));
    }

    private async Task DeliverAsync(string tenant, int count)
    {
        using var answer = await shop.Http.PostAsync($"{tenant}/products/tea/deliveries?count={count}", null);
        answer.EnsureSuccessStatusCode();
    }

    private async Task<HttpStatusCode> OrderAsync(string tenant, int order, int count)
    {
        using var answer = await shop.Http.PutAsync($"{tenant}/products/tea/orders/{order}?count={count}", null);
        return answer.StatusCode;
    }
}
