namespace Shop;

/// <summary>Travels with every call of the shop's grains. The client of the store leaves it in this process.</summary>
[GenerateSerializer, Immutable, Alias("Shop.Tenant")]
public sealed record Tenant(string Name)
{
    public static Tenant Current
    {
        get => RequestContext.Get(nameof(Tenant)) as Tenant ?? throw new InvalidOperationException("No tenant is set.");
        set => RequestContext.Set(nameof(Tenant), value);
    }
}
