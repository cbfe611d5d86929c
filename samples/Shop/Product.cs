using Orleans.Concurrency;
using OrleansKv.Client;

namespace Shop;

[Alias("Shop.Product")]
public interface IProduct : IGrainWithStringKey
{
    Task<long> CountAsync();

    /// <returns>The new stock.</returns>
    Task<long> DeliverAsync(uint count);

    /// <summary>Safe to repeat, also after an unknown outcome: an order takes from the stock only once.</summary>
    /// <returns>False if too few are in stock.</returns>
    Task<bool> SellAsync(long order, uint count);
}

public sealed record Order(uint Count);

/// <summary>The store orders the changes, so the calls of different tenants need not wait for each other.</summary>
[Reentrant]
public sealed class Product(IKeyValueClient store) : Grain, IProduct
{
    private string Folder => $"{Tenant.Current.Name}/{this.GetPrimaryKeyString()}";

    private string StockKey => $"{Folder}/stock";

    public Task<long> CountAsync() => store.GetAsync<long>(StockKey);

    public Task<long> DeliverAsync(uint count) => store.IncrementAsync(StockKey, count);

    public Task<bool> SellAsync(long order, uint count)
    {
        var orderKey = $"{Folder}/orders/{order}";
        return store.UpdateManyAsync([StockKey, orderKey], keys =>
        {
            if (keys.Get<Order>(orderKey) is not null) return true;
            var left = keys.Get<long>(StockKey) - count;
            if (left < 0) return false;
            keys.Set(StockKey, left);
            keys.Set(orderKey, new Order(count));
            return true;
        });
    }
}
