using System.Net;
using System.Net.Sockets;
using Orleans;
using Orleans.Runtime;
using OrleansKv.Consensus;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Marks silos dead whose processes have ended without leaving the table, when no other silo was left to evict them. A
/// silo joins only when all active ones answer it.
/// </summary>
internal static class DeadSilos
{
    /// <summary>
    /// The longest wait for a connection. If a loaded machine notices a refusal too late, a start of 30 s fails.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>The pause between two checks of the heartbeats.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>A silo writes a heartbeat every 5 s (<see cref="SiloFactory.DetectFailures"/>).</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    /// <summary>
    /// An earlier silo of this node has ended, and so has any other at its address. They are marked immediately,
    /// because nodes that start at the same time wait for each other's. Another silo has ended if its address refuses
    /// connections and no heartbeat follows: a refusal alone may come from a firewall, or from a port that a container
    /// does not publish. Heartbeats are compared with each other, not with a clock.
    /// </summary>
    /// <param name="self">This node's address.</param>
    /// <param name="name">The name of this node's silos.</param>
    /// <param name="store">
    /// In a copied store, and after a change of its ports, the table has silos at addresses that are not its own:
    /// whoever answers there proves nothing.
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
    /// After a silo failed to join: marks all whose heartbeats have stopped, whoever answers at their addresses. If
    /// that is a later silo from another table, Orleans takes its rejections for signs of life and never evicts them.
    /// </summary>
    public static async Task MarkSilentAsync(IMembershipTable table, TimeProvider time, CancellationToken cancellation)
    {
        foreach (var silo in await FindSilentAsync(table, await ReadAsync(table, cancellation), time, cancellation))
            await MarkAsync(table, silo.SiloAddress, cancellation);
    }

    /// <summary>
    /// Marks the silos of nodes that were removed. They cannot leave a table in the store themselves, and the silos
    /// that remain may be too few to evict them.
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

    /// <summary>Tries again if another silo has changed the table meanwhile.</summary>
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
