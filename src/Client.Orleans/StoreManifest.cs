using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Runtime;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Lets an Orleans client start behind a forwarded port. The client first asks a gateway which grains exist, and names
/// the gateway by the address that it has dialed. A gateway with another address passes that request on, so it fails.
/// Calls of grains work all the same, and the store's grains are known here.
/// </summary>
internal sealed class StoreManifest(IServiceProvider services)
{
    private volatile bool _isKnown;

    /// <summary>Whether a request for the manifest has passed through here.</summary>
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
            // A silo port also accepts the connection, but answers no call.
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
