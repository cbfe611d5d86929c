using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Storage;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// An Orleans service for which the program registered OrleansKv. Used to find out whether a later registration has
/// replaced that provider.
/// </summary>
/// <param name="Name">The service's name in messages, such as "grain storage 'Default'".</param>
/// <param name="Resolve">Returns the provider in effect; null if the silo does not use the service.</param>
/// <param name="Harm">A sentence that says what goes wrong if an in-memory provider is in effect.</param>
internal sealed record ProviderRole(string Name, Func<IServiceProvider, object?> Resolve, string Harm)
{
    /// <summary>
    /// The storage of stream subscriptions. Any database will do; only an in-memory one is refused.
    /// </summary>
    public static readonly ProviderRole Subscriptions = new(
        $"grain storage '{ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME}'",
        s => s.GetKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME),
        "Explicit subscriptions are lost when silos stop, and their subscribers then miss all events.")
    { IsChosen = false };

    /// <summary>
    /// Whether the program asked for OrleansKv in this role. If not, any durable provider is accepted silently.
    /// </summary>
    public bool IsChosen { get; init; } = true;

    /// <summary>Whether this provider's keys are shared by all clusters with the same service id.</summary>
    public bool IsShared { get; init; } = true;
}
