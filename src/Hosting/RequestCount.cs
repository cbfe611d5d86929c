using Microsoft.AspNetCore.Http;

namespace OrleansKv.Hosting;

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
