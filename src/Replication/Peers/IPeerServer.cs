namespace OrleansKv.Replication.Peers;

/// <summary>The server that peers connect to.</summary>
internal interface IPeerServer : IAsyncDisposable
{
    /// <summary>
    /// Starts listening. Fails if the port is in use, or the address does not belong to this machine.
    /// </summary>
    Task StartAsync();
}
