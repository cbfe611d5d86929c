using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Storage;

namespace OrleansKv.Providers.Notices;

/// <summary>A service of Orleans that the program has given to OrleansKv. A later registration replaces it.</summary>
/// <param name="Name">For messages, such as "grain storage 'Default'".</param>
/// <param name="Resolve">Returns the provider that has won; null if the silo does not use the service.</param>
/// <param name="Harm">What follows from a provider for development, as a sentence.</param>
internal sealed record ProviderRole(string Name, Func<IServiceProvider, object?> Resolve, string Harm)
{
    /// <summary>The storage of Orleans' streams. A program may keep it in any database, but hardly in memory.</summary>
    public static readonly ProviderRole Subscriptions = new(
        $"grain storage '{ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME}'",
        s => s.GetKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME),
        "Explicit subscriptions are lost when silos stop, and their subscribers then miss all events.")
    { IsChosen = false };

    /// <summary>False if any durable provider will do, and the program has not asked for OrleansKv.</summary>
    public bool IsChosen { get; init; } = true;

    /// <summary>Whether other clusters of the service work on the same keys.</summary>
    public bool IsShared { get; init; } = true;
}
