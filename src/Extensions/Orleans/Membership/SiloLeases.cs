using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// Lets a silo join without waiting for silos that have crashed. Orleans admits it only when all active silos answer
/// it, and if none is left to evict the others, that takes 90 s by default.
/// </summary>
/// <remarks>
/// Every silo renews a key that expires. A starting silo declares another one dead if its key has expired and its
/// address accepts no connection. Neither is enough alone: a silo that pauses, or cannot reach the store, loses its
/// lease, and a firewall can hide a whole cluster from a new silo. No clocks of silos are compared.
/// </remarks>
internal sealed class SiloLeases(
    ProviderStore store, IMembershipTable table, ILocalSiloDetails self, IOptions<ClusterMembershipOptions> options,
    ILogger<SiloLeases> logger) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>
    /// The value that a lease holds instead of the silo's name while <see cref="SiloStop.HasLastWrites"/> is true. The
    /// membership table shows a shutdown only later, or never if the store was unavailable.
    /// </summary>
    public static readonly Value Stopping = Value.FromText("(stopping)");

    private static readonly TimeSpan Renewal = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The write options of a lease. Its time to live survives one missed renewal, yet lets a new silo start within
    /// five seconds of a crash.
    /// </summary>
    private static readonly WriteOptions Lease = new() { TimeToLive = 3 * Renewal };

    /// <summary>
    /// The write options of a renewal. The short deadline ends a call to a hung node in time for the next renewal to
    /// try another node.
    /// </summary>
    private static readonly WriteOptions Renewed = Lease with { Deadline = 1.5 * Renewal };

    /// <summary>
    /// How long live silos get to renew an expired lease. After an outage of the store, all leases have expired.
    /// </summary>
    public static readonly TimeSpan Grace = 1.5 * Renewal;

    /// <summary>
    /// The longest that a starting silo watches the other silos' leases. After that, it leaves their eviction to
    /// Orleans.
    /// </summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    /// <summary>The pause between two checks of the leases.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly string _cluster = ProviderKeys.Cluster(self.ClusterId);
    private readonly CancellationTokenSource _stop = new();
    private Task? _renewing;
    private volatile Streak _streak = new(0, 0);

    private static TimeProvider Time => RealTime.Clock;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // Start renewing early, so that the other silos' grace period passes during startup. With another clustering
        // provider, wait until this silo has joined: until then, its lease would look like that of a foreign cluster.
        var stage = table is ApplicationMembershipTable ? ServiceLifecycleStage.First : ServiceLifecycleStage.Active;
        lifecycle.Subscribe(nameof(SiloLeases), stage, _ =>
        {
            _renewing = Task.Run(() => KeepAsync(isDue: true), CancellationToken.None);
            return Task.CompletedTask;
        });
        lifecycle.Subscribe(
            nameof(SiloLeases), ServiceLifecycleStage.RuntimeStorageServices, StartAsync, _ => StopAsync());
    }

    /// <summary>
    /// Writes this silo's lease, and declares crashed silos dead. Runs after the silo has bound its port, and before it
    /// reads the membership table.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        if (table is not ApplicationMembershipTable) return;
        if (self.SiloAddress.Generation < 0)
            throw new OrleansException(
                $"The clock of this machine shows {Time.GetUtcNow():u}, and Orleans cannot identify a silo that starts "
                + "after 2089. Set the clock, and start the silo again.");
        await RenewAsync(Lease, cancellation);
        _renewing ??= Task.Run(() => KeepAsync(isDue: false), CancellationToken.None);
        if (options.Value.LivenessEnabled) await RemoveCrashedAsync(cancellation);
    }

    /// <summary>Stops renewing. The lease is left to expire, so that shutdown does not wait for the store.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        if (_renewing is not null) await _renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _stop.Cancel();

    private string KeyOf(SiloAddress silo) => ProviderKeys.Lease(_cluster, silo);

    private async Task RenewAsync(WriteOptions options, CancellationToken cancellation)
    {
        var value = store.Stop.HasLastWrites ? Stopping : Value.FromText(self.Name);
        await store.SetAsync(KeyOf(self.SiloAddress), value, options, cancellation);
        var now = Time.GetTimestamp();
        _streak = new(_streak.LastsUntil(now) ? _streak.First : now, now);
    }

    /// <summary>
    /// How long this silo's renewals have succeeded without a gap, which estimates how long other silos have been able
    /// to renew. It restarts from zero whenever the store is down, slow or full.
    /// </summary>
    private TimeSpan SteadyTime()
    {
        var (streak, now) = (_streak, Time.GetTimestamp());
        return streak.LastsUntil(now) ? Time.GetElapsedTime(streak.First, now) : TimeSpan.Zero;
    }

    private async Task KeepAsync(bool isDue)
    {
        using var timer = new PeriodicTimer(Renewal, Time);
        for (; isDue || await timer.WaitForNextTickAsync(_stop.Token); isDue = false)
            try
            {
                await RenewAsync(Renewed, _stop.Token);
            }
            catch (OrleansException e)
            {
                logger.LeaseNotRenewed(e.Message);
            }
    }

    private async Task RemoveCrashedAsync(CancellationToken cancellation)
    {
        var silos = (await table.ReadAllAsync(cancellation)).Members.Select(member => member.Item1)
            .Where(silo => silo.Status != SiloStatus.Dead).Select(silo => silo.SiloAddress)
            .ToLookup(silo => silo.Endpoint.Equals(self.SiloAddress.Endpoint));
        // Other silos at this endpoint are dead, because this process holds their port. Say so now, since other
        // starting silos wait for them. That includes higher generations, which a wrong clock can produce: Orleans
        // would take such a silo for newer, and stop this one.
        await DeclareDeadAsync([.. silos[true].Where(silo => !silo.Equals(self.SiloAddress))], cancellation);
        var expired = await FindExpiredAsync([.. silos[false]], cancellation);
        var crashed = await Task.WhenAll(expired.Select(async silo =>
            await Ports.ProbeAsync(silo.Endpoint, cancellation) != PortState.Open
            && await store.GetAsync(KeyOf(silo), cancellation) is null));
        foreach (var silo in await DeclareDeadAsync([.. expired.Where((_, i) => crashed[i])], cancellation))
            logger.DeclaredDead(silo);
    }

    /// <summary>
    /// Returns the silos whose leases have expired, after waiting for each silo to renew its lease, lose it, or be
    /// declared dead.
    /// </summary>
    private async Task<List<SiloAddress>> FindExpiredAsync(List<SiloAddress> silos, CancellationToken cancellation)
    {
        if (silos.Count == 0) return silos;
        var (first, start) = (await ReadLeasesAsync(cancellation), Time.GetTimestamp());
        while (Time.GetElapsedTime(start) < LongestWait)
        {
            await Task.Delay(Pause, Time, cancellation);
            var waited = SteadyTime();
            var (leases, members) = (await ReadLeasesAsync(cancellation), await table.ReadAllAsync(cancellation));
            silos.RemoveAll(silo => members.TryGet(silo)?.Item1.Status is null or SiloStatus.Dead
                || leases.GetValueOrDefault(KeyOf(silo)) > first.GetValueOrDefault(KeyOf(silo)));
            var expired = silos.FindAll(silo => !leases.ContainsKey(KeyOf(silo)));
            // A lease outlasts its time to live only if the clocks of the store were set back.
            var isOverdue = waited >= 2 * Lease.TimeToLive && Time.GetElapsedTime(start) >= 2 * Lease.TimeToLive;
            if (silos.Count == 0 || (expired.Count == silos.Count && waited >= Grace) || isOverdue) return expired;
        }
        return [];
    }

    /// <returns>The revision of each key.</returns>
    private ValueTask<Dictionary<string, long>> ReadLeasesAsync(CancellationToken cancellation) =>
        store.ListAsync(ProviderKeys.Leases(_cluster), cancellation)
            .ToDictionaryAsync(lease => lease.Key, lease => lease.Revision, null, cancellation);

    /// <returns>The silos that no other silo had declared dead.</returns>
    private async Task<List<SiloAddress>> DeclareDeadAsync(List<SiloAddress> silos, CancellationToken cancellation)
    {
        var declared = new List<SiloAddress>();
        foreach (var silo in silos)
            while (await table.ReadRowAsync(silo, cancellation) is { Members: [var (row, etag)] } read
                && row.Status != SiloStatus.Dead)
            {
                row.Status = SiloStatus.Dead;
                row.AddSuspector(self.SiloAddress, Time.GetUtcNow().UtcDateTime);
                if (await table.UpdateRowAsync(row, etag, read.Version.Next(), cancellation)) declared.Add(silo);
            }
        return declared;
    }

    /// <summary>The timestamps of the first and the last of this silo's renewals without a gap.</summary>
    private sealed record Streak(long First, long Last)
    {
        public bool LastsUntil(long now) => Time.GetElapsedTime(Last, now) < Grace;
    }
}
