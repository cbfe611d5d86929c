using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// Counts client connections, and drains them at shutdown. Before the node stops, every answer asks its client to close
/// the connection: a request that is sent while the server closes it would have an unknown outcome.
/// </summary>
internal sealed class Connections(TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private volatile bool _isDraining;
    private int _open;
    private int _opened;

    /// <summary>The listener's middleware, which counts connections.</summary>
    public ConnectionDelegate Count(ConnectionDelegate next) => async connection =>
    {
        Interlocked.Increment(ref _open);
        Interlocked.Increment(ref _opened);
        try
        {
            await next(connection);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    };

    /// <summary>The request middleware that adds "Connection: close" to responses while the node is draining.</summary>
    public RequestDelegate Before(RequestDelegate next) => context =>
    {
        if (_isDraining) context.Response.Headers.Connection = "close";
        return next(context);
    };

    /// <summary>Asks clients to close their connections, and waits for them.</summary>
    /// <returns>
    /// Completes when no connection is open and none was opened for a moment, or at the timeout, since idle clients do
    /// not close theirs.
    /// </returns>
    public async Task DrainAsync(TimeSpan patience)
    {
        var start = time.GetTimestamp();
        _isDraining = true;
        while (time.GetElapsedTime(start) < patience)
        {
            var before = Volatile.Read(ref _opened);
            await Task.Delay(PollInterval, time);
            if (Volatile.Read(ref _open) == 0 && Volatile.Read(ref _opened) == before) return;
        }
    }
}
