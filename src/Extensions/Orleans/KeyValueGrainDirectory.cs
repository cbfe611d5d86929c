using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;

namespace OrleansKv.Providers;

/// <summary>An Orleans grain directory with one key for each active grain, changed only by compare-and-set.</summary>
/// <remarks>
/// <para>
/// Only the compare-and-set of a registration decides where a grain lives. So whatever leads up to it may rest on a
/// guess from the replica of this silo, and the entry of a dead silo is overwritten instead of being deleted first.
/// It compares values, not revisions: a value names one activation, so a wrong guess can only fail.
/// </para>
/// <para>
/// A stopping silo leaves its entries to the sweep: a read and a delete for each grain would take the time that their
/// last writes need. So does a silo whose grains are deactivated because the store ends.
/// </para>
/// <para>There is no index by silo, which would cost each activation a second write.</para>
/// </remarks>
/// <param name="sweepDelay">
/// How long this silo must go without seeing a dead silo's entry before it deletes the remaining ones.
/// </param>
internal sealed class KeyValueGrainDirectory(
    ProviderStore store, TimeSpan sweepDelay, IServiceProvider services, ILogger<KeyValueGrainDirectory> logger)
    : IGrainDirectory, ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// The longest that a sweep is postponed while entries are being reused, in multiples of the sweep delay.
    /// </summary>
    private const int LongestDelay = 30;

    private readonly string _cluster = ProviderKeys.Cluster(store.ClusterId);

    /// <summary>
    /// The grains that were deactivated because this silo or the store is stopping, and whose directory entries were
    /// left in place.
    /// </summary>
    private readonly ConcurrentDictionary<GrainId, GrainAddress> _left = new();

    /// <summary>The timestamp at which this silo last saw a dead silo's entry; 0 if never.</summary>
    private long _metDeadAt;

    private bool MeetsDead =>
        Volatile.Read(ref _metDeadAt) is not 0 and var met && RealTime.Clock.GetElapsedTime(met) < sweepDelay;

    private IClusterMembershipService Members => field ??= services.GetRequiredService<IClusterMembershipService>();

    private SiloAddress Self => field ??= services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>
    /// Schedules a sweep of dead silos' entries at startup. Orleans reports only the deaths that a running silo sees,
    /// so it misses silos that all stopped or crashed together.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(KeyValueGrainDirectory), ServiceLifecycleStage.Active, _ =>
        {
            var members = Members.CurrentSnapshot;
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
        // Without a local replica, reading before the write is worthwhile only while most grains already have entries,
        // as after a restart.
        var found = store.Client is IHasReplica || !MeetsDead
            ? (await PeekAsync(key))?.Value
            : await ReadAsync(key, cancellationToken);
        if (Holder(found) is not null) found = await ReadAsync(key, cancellationToken);
        while (true)
        {
            if (Holder(found) is { } holder) return holder;
            if (await store.ReplaceAsync(key, found, value, cancellationToken)) return address;
            found = await ReadAsync(key, cancellationToken);
        }

        GrainAddress? Holder(Value? entry) =>
            ShowLive(address.GrainId, entry) is { } live && !live.Equals(previousAddress) ? live : null;
    }

    public async Task Unregister(GrainAddress address, CancellationToken cancellationToken)
    {
        if (store.Stop.Ends(address.ActivationId) && Self.Equals(address.SiloAddress)) _left[address.GrainId] = address;
        else await RemoveAsync(address, cancellationToken);
    }

    /// <summary>
    /// Finds a grain's activation, ignoring dead silos. With a local replica, it may miss a recent registration.
    /// </summary>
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
        // The local replica is trusted if it shows no live entry. If that is stale, the registration of a new
        // activation fails, and Orleans forwards the call.
        var key = KeyOf(grainId);
        var guess = await PeekAsync(key);
        return guess is null || ShowLive(grainId, guess.Value) is not null
            ? ShowLive(grainId, await ReadAsync(key, cancellationToken))
            : null;
    }

    /// <summary>
    /// Removes the entries of dead silos. Orleans calls this on every silo; one claims the work, and the others skip
    /// it.
    /// </summary>
    public Task UnregisterSilos(List<SiloAddress> siloAddresses, CancellationToken cancellationToken) => SweepAsync(
        siloAddresses.Select(silo => silo.ToParsableString()), (silo, _) => siloAddresses.Contains(silo),
        cancellationToken);

    private static GrainAddress? Show(GrainId grain, Value? found) =>
        found is null ? null : JsonRows.Decode<DirectoryRow>(found).ToAddress(grain);

    /// <summary>Decodes a directory entry, and records the time if it belongs to a dead silo.</summary>
    /// <returns>Null if there is no entry, or Orleans considers its silo dead.</returns>
    private GrainAddress? ShowLive(GrainId grain, Value? found)
    {
        if (Show(grain, found) is not { } address) return null;
        if (Members.CurrentSnapshot.GetSiloStatus(address.SiloAddress!, address.MembershipVersion) != SiloStatus.Dead)
            return address;
        Volatile.Write(ref _metDeadAt, RealTime.Clock.GetTimestamp());
        return null;
    }

    /// <returns>Null if this silo has no replica, or it cannot answer.</returns>
    private async ValueTask<LocalHint?> PeekAsync(string key) =>
        store.Client is IHasReplica replica ? await replica.PeekAsync(key) : null;

    private async Task<Value?> ReadAsync(string key, CancellationToken cancellation) =>
        (await store.GetAsync(key, cancellation))?.Value;

    private string KeyOf(GrainId grain) => ProviderKeys.Directory(_cluster) + ProviderKeys.Of(grain);

    private async Task RemoveAsync(GrainAddress address, CancellationToken cancellation)
    {
        var key = KeyOf(address.GrainId);
        var found = (await PeekAsync(key))?.Value;
        if (address.Equals(Show(address.GrainId, found)) && await store.ReplaceAsync(key, found, null, cancellation))
            return;
        do found = await ReadAsync(key, cancellation);
        while (address.Equals(Show(address.GrainId, found))
            && !await store.ReplaceAsync(key, found, null, cancellation));
    }

    /// <summary>Waits until entries of dead silos are no longer being reused, then deletes the rest.</summary>
    /// <remarks>
    /// A failure is only logged: after an exception Orleans would never call again. The entries that are left only take
    /// space.
    /// </remarks>
    private async Task SweepAsync(
        IEnumerable<string> reasons, Func<SiloAddress, MembershipVersion, bool> isDead, CancellationToken cancellation)
    {
        if (store.Stop.HasBegun) return;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, store.Stop.Begun);
        try
        {
            // The grains of a dead silo are often activated again soon, and reuse their entries with one write.
            var delays = 0;
            do await Task.Delay(sweepDelay, RealTime.Clock, stop.Token);
            while (MeetsDead && ++delays < LongestDelay);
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
