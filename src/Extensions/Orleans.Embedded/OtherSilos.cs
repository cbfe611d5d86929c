using OrleansKv.Client;
using OrleansKv.Providers;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Embedded;

/// <summary>
/// Tracks which other silos may still need to save grain states, so that a stopped silo knows how long to keep its
/// replica running.
/// </summary>
/// <remarks>
/// It reads only this node's replica, so it also works while no majority answers, and after the other nodes have left.
/// It counts the renewals of leases, not seconds, so a stalled silo is not mistaken for one that keeps running.
/// </remarks>
/// <param name="cluster">The key prefix of the cluster.</param>
internal sealed class OtherSilos(
    IKeyValueClient store, string cluster, SiloAddress self, StopDeadline deadline, TimeProvider time)
{
    /// <summary>
    /// The number of lease renewals, one a second, after which an active silo is assumed to keep running.
    /// </summary>
    private const int Renewals = 3;

    /// <summary>
    /// How long a lease must go without renewal before the silo's port is probed. A live silo would log each probe.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    private static readonly ReadOptions Local = new() { Consistency = Consistency.Local };

    private readonly Dictionary<SiloAddress, Lease> _leases = [];

    /// <returns>How many silos are stopping or may be about to, and how many keep running.</returns>
    public async Task<(int Awaited, int Running)> CountAsync(CancellationToken cancellation)
    {
        var (awaited, running) = (0, 0);
        if (await ReadAsync(ProviderKeys.Members(cluster), cancellation) is not { Value: { } table }) return default;
        foreach (var row in JsonRows.Decode<MembershipContent>(table).Silos)
        {
            var silo = SiloAddress.FromParsableString(row.Address);
            if (row.Status is SiloStatus.Dead or SiloStatus.Joining || silo.Equals(self)) continue;
            var lease = await FollowAsync(silo, cancellation);
            if (row.Status == SiloStatus.Active && lease.Renewals >= Renewals) running++;
            else if (!lease.HasCrashed) awaited++;
        }
        return (awaited, running);
    }

    private async Task<Lease> FollowAsync(SiloAddress silo, CancellationToken cancellation)
    {
        var hint = await ReadAsync(ProviderKeys.Lease(cluster, silo), cancellation);
        var now = time.GetTimestamp();
        var lease = _leases.GetValueOrDefault(silo) ?? new(hint, 0, now, false);
        if (hint is not null && hint.IsNewerThan(lease.Seen))
        {
            var isStopping = SiloLeases.Stopping.Equals(hint.Value);
            if (isStopping) deadline.NoteProgress(); // that silo has a deadline of its own
            lease = new(hint, isStopping ? 0 : lease.Renewals + 1, now, false);
        }
        else if (time.GetElapsedTime(lease.CheckedAt) >= Silence)
        {
            var port = await Ports.ProbeAsync(silo.Endpoint, cancellation);
            lease = new(lease.Seen, 0, now, HasCrashed: port == PortState.Refused);
        }
        return _leases[silo] = lease;
    }

    private async Task<LocalHint?> ReadAsync(string key, CancellationToken cancellation) =>
        LocalHint.Of(await store.TryGetAsync(key, Local, cancellation));

    /// <summary>What has been observed of another silo's lease.</summary>
    /// <param name="Renewals">The consecutive renewals that did not announce a shutdown.</param>
    /// <param name="CheckedAt">The timestamp of the last renewal or probe.</param>
    private sealed record Lease(LocalHint? Seen, int Renewals, long CheckedAt, bool HasCrashed);
}
