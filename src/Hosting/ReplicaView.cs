using OrleansKv.Api;
using OrleansKv.Engine;
using OrleansKv.Replication;

namespace OrleansKv.Hosting;

/// <summary>A node as the API shows and controls it. It is ready when its replica can serve.</summary>
internal class ReplicaView(ReplicaHost host, StoreEngine engine) : IClusterView, IClusterControl
{
    /// <summary>Shorter than clients wait for an answer.</summary>
    private static readonly TimeSpan ReplaceTimeout = TimeSpan.FromSeconds(3);

    private readonly long _start = engine.Time.GetTimestamp();

    public bool IsReady => host.IsReady;

    public virtual ClusterStatus Status => host.Status with
    {
        Process = new(
            Environment.ProcessId, engine.Time.GetElapsedTime(_start).TotalSeconds, Environment.WorkingSet,
            engine.Admission.Served, OwnedShare, host.Store.Grains?.Active),
    };

    /// <summary>The share of all possible keys whose grains live on this node; null without grains.</summary>
    protected virtual double? OwnedShare => null;

    public Task<string?> ReplaceDiskAsync(NodeId node) => host.ReplaceAsync(node, ReplaceTimeout);

    public string? Verify(long bytesPerSecond) => host.Verify(bytesPerSecond);
}
