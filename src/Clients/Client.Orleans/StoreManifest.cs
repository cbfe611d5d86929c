using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Supplies a built-in manifest of the store's grain types, so that an Orleans client can start behind a forwarded
/// port. Orleans addresses its request for the manifest to the address that it dialed. A gateway whose own address
/// differs forwards that request, which then fails, although grain calls work.
/// </summary>
internal sealed class StoreManifest(IServiceProvider services)
{
    private volatile bool _isKnown;

    /// <summary>Whether this class has intercepted a request of Orleans for the manifest.</summary>
    public bool IsKnown => _isKnown;

    public static bool IsRequested(IOutgoingGrainCallContext call) =>
        call.InterfaceMethod.ReturnType == typeof(ValueTask<ClusterManifestUpdate>);

    public async Task AnswerAsync(IOutgoingGrainCallContext call)
    {
        try
        {
            await call.Invoke().ConfigureAwait(false);
        }
        catch (Exception e) when (e is OrleansException or TimeoutException)
        {
            // Make sure that this is a gateway: a silo port also accepts the connection, but answers no call.
            if (!_isKnown)
                await GrainAttempts.PingAsync(services.GetRequiredService<IGrainFactory>()).ConfigureAwait(false);
            call.Result = _isKnown ? null : Build(); // null: nothing has changed
        }
        _isKnown = true;
    }

    private ClusterManifestUpdate Build()
    {
        var grains = ImmutableDictionary<GrainType, GrainProperties>.Empty
            .Add(StoreGrainTypes.Key, Implementing(typeof(IKeyGrain)))
            .Add(StoreGrainTypes.Store, Implementing(typeof(IStoreGrain)));
        var silo = new GrainManifest(grains, ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);
        return new(
            MajorMinorVersion.Zero, ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(SiloAddress.Zero, silo),
            includesAllActiveServers: true);
    }

    private GrainProperties Implementing(Type grain)
    {
        var name = services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(grain);
        return new(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal, StringComparer.Ordinal)
            .Add(WellKnownGrainTypeProperties.ImplementedInterfacePrefix + "0", $"{name}"));
    }
}
