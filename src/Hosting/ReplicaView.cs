using Microsoft.AspNetCore.Http;
using OrleansKv.Api;
using OrleansKv.Replication;

namespace OrleansKv.Hosting;

/// <summary>A node as the API shows and controls it. It is ready when its replica can serve.</summary>
internal class ReplicaView(ReplicaHost host, RequestCount requests, TimeProvider time) : IClusterView, IClusterControl
{
    /// <summary>Shorter than clients wait for an answer.</summary>
    private static readonly TimeSpan ReplaceTimeout = TimeSpan.FromSeconds(3);

    private readonly long _start = time.GetTimestamp();

    public bool IsReady => host.IsReady;

    public virtual ClusterStatus Status => host.Status with
    {
        Process = new(
            Environment.ProcessId, time.GetElapsedTime(_start).TotalSeconds, Environment.WorkingSet,
            requests.Count, OwnedShare, host.Store.Grains?.Active),
    };

    /// <summary>The share of all possible keys whose grains live on this node; null without grains.</summary>
    protected virtual double? OwnedShare => null;

    public Task<string?> ReplaceDiskAsync(NodeId node) => host.ReplaceAsync(node, ReplaceTimeout);

    public string? Verify(long bytesPerSecond) => host.Verify(bytesPerSecond);
}

/// <summary>Counts the requests of clients to the store, without queries about the node itself.</summary>
internal sealed class RequestCount
{
    private long _count;

    public long Count => Volatile.Read(ref _count);

    public void Add() => Interlocked.Increment(ref _count);

    public RequestDelegate Before(RequestDelegate next) => context =>
    {
        var path = context.Request.Path;
        if (!path.StartsWithSegments("/_/cluster") && !path.StartsWithSegments("/_/health")
            && !path.StartsWithSegments("/_/ui") && !path.StartsWithSegments("/_/metrics"))
            Add();
        return next(context);
    };
}
