namespace OrleansKv.Hosting.Network;

/// <summary>
/// Lets the TLS handshakes of clients take turns with the node's other work. A handshake costs as much as dozens of
/// requests, so hundreds of them in the thread pool's queue would delay pings until the nodes lost each other.
/// </summary>
internal static class HandshakeTurns
{
    /// <summary>One for the process, as is the thread pool.</summary>
    private static readonly SemaphoreSlim Turn = new(1);

    /// <summary>
    /// Waits until the work that was queued at the previous handshake's turn has begun. A turn never waits for its
    /// client, so one that stalls holds up no other.
    /// </summary>
    /// <param name="closed">Canceled when the client has given up. Its handshake is then not worth computing.</param>
    public static async Task WaitAsync(CancellationToken closed, CancellationToken timeout)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(closed, timeout);
        await Turn.WaitAsync(either.Token);
        await Task.Yield();
        Turn.Release();
    }
}
