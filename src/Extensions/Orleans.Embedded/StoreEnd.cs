using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Providers;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Embedded;

/// <summary>
/// Decides when a stopping silo gives up on the store: when the host's time is over, or when so many nodes are known to
/// be gone that no majority is left. A node that merely does not answer may be stalled, overloaded or cut off, and is
/// waited for.
/// </summary>
internal sealed class StoreEnd(
    EmbeddedNode node, IOptions<OrleansKvEmbeddedOptions> options, SiloStop stop, ILogger<EmbeddedNode> log,
    TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a node's port must refuse connections before the node counts as gone, unless it is known to have left.
    /// This allows for a restart after a crash.
    /// </summary>
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(10);

    /// <summary>How long after the host's timeout a silo may still try to record its stop.</summary>
    private static readonly TimeSpan Overtime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan AskTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<NodeId, long> _refusingSince = [];

    /// <summary>
    /// Checks periodically, until canceled, whether the silo should give up on the store, and sets
    /// <see cref="SiloStop.IsStoreGone"/> accordingly.
    /// </summary>
    /// <param name="timeout">
    /// The token of the <see cref="StopDeadline"/>. Orleans ignores it while it waits for the store, whose disk may
    /// hang.
    /// </param>
    public async Task WatchAsync(CancellationToken timeout, CancellationToken cancellation)
    {
        for (var inTime = time.GetTimestamp(); ; await Task.Delay(Pause, time, cancellation))
        {
            if (!timeout.IsCancellationRequested) inTime = time.GetTimestamp();
            var isGone = time.GetElapsedTime(inTime) >= Overtime || await IsMajorityGoneAsync(cancellation);
            if (isGone && !stop.IsStoreGone) Log.Stranded(log);
            stop.IsStoreGone = isGone;
        }
    }

    private async Task<bool> IsMajorityGoneAsync(CancellationToken cancellation)
    {
        if (node.HasReplica && node.HasMajority)
        {
            _refusingSince.Clear();
            return false;
        }
        if (!node.HasReplica && !node.UsesHttp) return true; // it was removed
        var nodes = options.Value.Endpoints(ofReplicas: node.HasReplica);
        var ports = await Task.WhenAll(nodes.Select(async other =>
            (other.Key, State: await ProbeAsync(other.Key, other.Value, cancellation))));
        var left = NodeSet.Of(ports.Where(port => !IsGone(port.Key, port.State)).Select(port => port.Key));
        if (node.HasReplica) return !node.Host.Replicas.Quorum.IsMet(left);
        if (left.Count >= Quorum.MajorityOf(nodes.Count)) return false;
        // The Nodes option may be outdated, so also ask the nodes that the client has discovered.
        using var patience = new CancellationTokenSource(AskTime, time);
        return !await node.IsAnyNodeReadyAsync(patience.Token);
    }

    /// <summary>
    /// Probes a node, by its peer link if reachable, or else by connecting. A node without a vote counts as refusing,
    /// since it cannot help form a majority.
    /// </summary>
    private async Task<PortState> ProbeAsync(NodeId other, EndPoint address, CancellationToken cancellation) =>
        node.HasReplica
        && node.Host.Replicas.Links.FirstOrDefault(each => each.Node == other) is { IsReachable: true } link
            ? link.IsVoting ? PortState.Open : PortState.Refused
            : await Ports.ProbeAsync(address, cancellation);

    private bool IsGone(NodeId other, PortState port)
    {
        if (port == PortState.Refused) _refusingSince.TryAdd(other, time.GetTimestamp());
        else _refusingSince.Remove(other);
        if (node.HasReplica && other == node.Host.Self) return node.HasFailed;
        if (node.HasReplica && port != PortState.Open && node.Host.HasLeft(other)) return true;
        return _refusingSince.TryGetValue(other, out var since) && time.GetElapsedTime(since) >= RestartTime;
    }
}
