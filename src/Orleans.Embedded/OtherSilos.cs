using OrleansKv.Client;
using OrleansKv.Providers;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Embedded;

/// <summary>Which of the other silos may still write their last states, once this one has stopped.</summary>
/// <remarks>
/// It reads only this node's replica, so it also works while no majority answers, and after the other nodes have left.
/// It counts the renewals of leases, not seconds, so a stalled silo is not mistaken for one that keeps running.
/// </remarks>
/// <param name="cluster">What the keys of the cluster begin with.</param>
internal sealed class OtherSilos(
    IKeyValueClient store, string cluster, SiloAddress self, StopDeadline deadline, TimeProvider time)
{
    /// <summary>A silo that is still active after so many renewals, one a second, was not asked to stop.</summary>
    private const int Renewals = 3;

    /// <summary>The port of a silo is probed only after this long without a renewal: a live one would log it.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    private static readonly ReadOptions Local = new() { Consistency = Consistency.Local };

    private readonly Dictionary<SiloAddress, Lease> _leases = [];

    /// <returns>How many silos are stopping or may be about to, and how many keep running.</returns>
    public async Task<(int Awaited, int Running)> CountAsync(CancellationToken cancellation)
    {
        var (awaited, running) = (0, 0);
        if (await ReadAsync(ProviderKeys.Members(cluster), cancellation) is not { } table) return default;
        foreach (var row in JsonRows.Decode<MembershipContent>(table.Value).Silos)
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
        var found = await ReadAsync(ProviderKeys.Lease(cluster, silo), cancellation);
        var (revision, now) = (found?.Revision ?? 0, time.GetTimestamp());
        var lease = _leases.GetValueOrDefault(silo) ?? new(revision, 0, now, false);
        if (revision > lease.Revision)
        {
            var isStopping = SiloLeases.Stopping.Equals(found!.Value);
            if (isStopping) deadline.NoteProgress(); // that silo has a deadline of its own
            lease = new(revision, isStopping ? 0 : lease.Renewals + 1, now, false);
        }
        else if (time.GetElapsedTime(lease.CheckedAt) >= Silence)
        {
            var port = await Ports.ProbeAsync(silo.Endpoint, cancellation);
            lease = new(lease.Revision, 0, now, HasCrashed: port == PortState.Refused);
        }
        return _leases[silo] = lease;
    }

    private async Task<ReadResult.Found?> ReadAsync(string key, CancellationToken cancellation) =>
        await store.TryGetAsync(key, Local, cancellation) as ReadResult.Found;

    /// <param name="Renewals">Since the last silence, by a silo without last writes.</param>
    /// <param name="CheckedAt">The timestamp of the last renewal or probe.</param>
    private sealed record Lease(long Revision, int Renewals, long CheckedAt, bool HasCrashed);
}
