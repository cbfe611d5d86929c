using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>One key for each active grain, changed only by compare-and-set.</summary>
/// <remarks>
/// A stopping silo leaves its entries to the sweep: a read and a delete for each grain would take the time that their
/// last writes need. So does a silo whose grains are deactivated because the store ends.
/// </remarks>
internal sealed class KeyValueGrainDirectory(
    ProviderStore store, IServiceProvider services, ILogger<KeyValueGrainDirectory> logger)
    : IGrainDirectory, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly string _cluster = ProviderKeys.Cluster(store.ClusterId);

    /// <summary>The grains that this silo has deactivated for such an end, and that still have their entries.</summary>
    private readonly ConcurrentDictionary<GrainId, GrainAddress> _left = new();

    private SiloAddress Self => field ??= services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>
    /// Orleans reports only the deaths that it sees. The entries of silos that stopped or crashed together are removed
    /// when the next one has started.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(KeyValueGrainDirectory), ServiceLifecycleStage.Active, _ =>
        {
            var members = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot;
            var last = members.Members.Values.Where(silo => silo.Status == SiloStatus.Dead)
                .Select(silo => silo.SiloAddress.Generation).DefaultIfEmpty().Max();
            store.Stop.RunUntilStop(stop => SweepAsync(
                [$"until-{last}"],
                (silo, version) => version < members.Version && members.GetSiloStatus(silo, version) == SiloStatus.Dead,
                stop));
            return Task.CompletedTask;
        });

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, null, CancellationToken.None);

    public Task<GrainAddress?> Register(GrainAddress address, CancellationToken cancellationToken) =>
        Register(address, null, cancellationToken);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) =>
        Register(address, previousAddress, CancellationToken.None);

    public Task Unregister(GrainAddress address) => Unregister(address, CancellationToken.None);

    public Task<GrainAddress?> Lookup(GrainId grainId) => Lookup(grainId, CancellationToken.None);

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) =>
        UnregisterSilos(siloAddresses, CancellationToken.None);

    public async Task<GrainAddress?> Register(
        GrainAddress address, GrainAddress? previousAddress, CancellationToken cancellationToken)
    {
        var (key, value) = (KeyOf(address.GrainId), JsonRows.Encode(DirectoryRow.Of(address)));
        var condition = WriteOptions.IfAbsent;
        while (await store.SetAsync(key, value, condition, cancellationToken) is null)
        {
            var found = await store.GetAsync(key, cancellationToken);
            if (Show(address.GrainId, found) is { } current && !current.Equals(previousAddress)) return current;
            condition = found is null ? WriteOptions.IfAbsent : WriteOptions.IfRevision(found.Revision);
        }
        return address;
    }

    public async Task Unregister(GrainAddress address, CancellationToken cancellationToken)
    {
        if (store.Stop.Ends(address.ActivationId) && Self.Equals(address.SiloAddress)) _left[address.GrainId] = address;
        else await RemoveAsync(address, cancellationToken);
    }

    /// <remarks>
    /// A stopping silo looks up a grain that it has deactivated when it gets a call for it. Then the entry must go, so
    /// that the call is forwarded to a new activation.
    /// </remarks>
    public async Task<GrainAddress?> Lookup(GrainId grainId, CancellationToken cancellationToken)
    {
        if (_left.TryGetValue(grainId, out var left))
        {
            await RemoveAsync(left, cancellationToken);
            _left.TryRemove(grainId, out _);
        }
        return Show(grainId, await store.GetAsync(KeyOf(grainId), cancellationToken));
    }

    /// <summary>Every silo calls this for every death. One claims the sweep, and the others skip it.</summary>
    public Task UnregisterSilos(List<SiloAddress> siloAddresses, CancellationToken cancellationToken) => SweepAsync(
        siloAddresses.Select(silo => silo.ToParsableString()), (silo, _) => siloAddresses.Contains(silo),
        cancellationToken);

    private static GrainAddress? Show(GrainId grain, ReadResult.Found? found) =>
        found is null ? null : JsonRows.Decode<DirectoryRow>(found.Value).ToAddress(grain);

    private string KeyOf(GrainId grain) => ProviderKeys.Directory(_cluster) + ProviderKeys.Of(grain);

    private async Task RemoveAsync(GrainAddress address, CancellationToken cancellation)
    {
        var key = KeyOf(address.GrainId);
        ReadResult.Found? found;
        do found = await store.GetAsync(key, cancellation);
        while (address.Equals(Show(address.GrainId, found))
            && !await store.DeleteAsync(key, found!.Revision, cancellation));
    }

    /// <remarks>
    /// A failure is only logged: after an exception Orleans would never call again. It replaces an entry of a dead silo
    /// whenever it finds one, so those that are left only take space.
    /// </remarks>
    private async Task SweepAsync(
        IEnumerable<string> reasons, Func<SiloAddress, MembershipVersion, bool> isDead, CancellationToken cancellation)
    {
        if (store.Stop.HasBegun) return;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, store.Stop.Begun);
        try
        {
            await DirectorySweep.RunAsync(store, _cluster, reasons, isDead, stop.Token);
        }
        catch (OrleansException e)
        {
            logger.SweepFailed(e.Message);
        }
        catch (OperationCanceledException) when (store.Stop.HasBegun)
        {
            // The next silo that starts does the rest.
        }
    }
}
