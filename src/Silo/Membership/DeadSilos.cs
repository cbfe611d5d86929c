using System.Net;
using System.Net.Sockets;
using Orleans;
using Orleans.Runtime;
using OrleansKv.Consensus;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Marks crashed silos as dead in the membership table, for when no other silo was left to evict them. Orleans lets a
/// new silo join only if all active ones answer it.
/// </summary>
internal static class DeadSilos
{
    /// <summary>
    /// The timeout for probing a silo's port. It is generous, because missing a refused connection on a loaded machine
    /// costs a failed join of 30 s.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>The pause between two checks of the heartbeats.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a silo's heartbeat must stay unchanged to count as stopped. A silo writes a heartbeat every 5 s
    /// (<see cref="SiloFactory.DetectFailures"/>).
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Marks ended silos as dead before this node's silo joins. Earlier silos with this node's name or address are
    /// marked immediately, because they would block other nodes that are starting too. Any other silo is marked if it
    /// refuses connections and its heartbeats have stopped: a refusal alone may come from a firewall or an unpublished
    /// container port. Heartbeats are compared with each other, not with a clock.
    /// </summary>
    /// <param name="self">This node's address.</param>
    /// <param name="name">The name of this node's silos.</param>
    /// <param name="store">
    /// Identifies this store's silos. After the store was copied or its ports were changed, the table lists silos at
    /// foreign addresses, where an answer proves nothing.
    /// </param>
    public static async Task MarkAsync(
        IMembershipTable table, IPEndPoint self, string name, StoreSilos store, TimeProvider time,
        CancellationToken cancellation)
    {
        await table.InitializeMembershipTableAsync(true, cancellation);
        var silos = (await ReadAsync(table, cancellation))
            .ToLookup(silo => silo.SiloName == name || silo.SiloAddress.Endpoint.Equals(self));
        foreach (var silo in silos[true]) await MarkAsync(table, silo.SiloAddress, cancellation);
        var others = silos[false].ToArray();
        var refuse = await Task.WhenAll(others.Select(silo =>
            store.Contains(silo) ? RefusesAsync(silo.SiloAddress.Endpoint, cancellation) : Task.FromResult(true)));
        var suspects = others.Where((_, i) => refuse[i]).ToArray();
        foreach (var silo in await FindSilentAsync(table, suspects, time, cancellation))
            await MarkAsync(table, silo.SiloAddress, cancellation);
    }

    /// <summary>
    /// Marks every silo whose heartbeats have stopped as dead, even if its address answers. Used after a failed join: a
    /// newer silo from another table may have that address, and Orleans takes its rejections for signs of life.
    /// </summary>
    public static async Task MarkSilentAsync(IMembershipTable table, TimeProvider time, CancellationToken cancellation)
    {
        foreach (var silo in await FindSilentAsync(table, await ReadAsync(table, cancellation), time, cancellation))
            await MarkAsync(table, silo.SiloAddress, cancellation);
    }

    /// <summary>
    /// Marks the silos of removed nodes as dead. They can no longer update a membership table that is kept in the
    /// store, and the remaining silos may be too few to evict them.
    /// </summary>
    public static async Task MarkRemovedAsync(IMembershipTable table, NodeSet removed, CancellationToken cancellation)
    {
        foreach (var silo in await ReadAsync(table, cancellation))
            if (NodeId.TryParse(silo.SiloName, out var node) && removed.Contains(node))
                await MarkAsync(table, silo.SiloAddress, cancellation);
    }

    /// <returns>The silos whose heartbeats have stopped, after at most <see cref="Silence"/>.</returns>
    public static async Task<IReadOnlyList<MembershipEntry>> FindSilentAsync(
        IMembershipTable table, IReadOnlyList<MembershipEntry> silos, TimeProvider time,
        CancellationToken cancellation)
    {
        var silent = silos.ToArray();
        var start = time.GetTimestamp();
        while (silent.Length > 0 && time.GetElapsedTime(start) < Silence)
        {
            await Task.Delay(Pause, time, cancellation);
            var now = await ReadAsync(table, cancellation);
            silent = [.. silent.Where(silo => now.Any(
                row => row.SiloAddress.Equals(silo.SiloAddress) && row.IAmAliveTime == silo.IAmAliveTime))];
        }
        return silent;
    }

    /// <returns>All silos that are not dead.</returns>
    public static async Task<MembershipEntry[]> ReadAsync(IMembershipTable table, CancellationToken cancellation) =>
        [.. (await table.ReadAllAsync(cancellation)).Members
            .Select(member => member.Item1).Where(silo => silo.Status != SiloStatus.Dead)];

    /// <summary>Marks one silo as dead. Tries again if another silo has changed the table meanwhile.</summary>
    private static async Task MarkAsync(
        IMembershipTable table, SiloAddress silo, CancellationToken cancellation)
    {
        bool isMarked;
        do
        {
            var now = await table.ReadAllAsync(cancellation);
            if (now.TryGet(silo) is not { } row || row.Item1.Status == SiloStatus.Dead) return;
            row.Item1.Status = SiloStatus.Dead;
            isMarked = await table.UpdateRowAsync(row.Item1, row.Item2, now.Version.Next(), cancellation);
        }
        while (!isMarked);
    }

    private static async Task<bool> RefusesAsync(IPEndPoint address, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
#pragma warning disable RS0030 // a real socket
        limit.CancelAfter(MaxWait);
#pragma warning restore RS0030
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address, limit.Token);
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.ConnectionRefused;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
