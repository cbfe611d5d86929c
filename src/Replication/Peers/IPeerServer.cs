namespace OrleansKv.Replication.Peers;

/// <summary>The server that peers connect to.</summary>
internal interface IPeerServer : IAsyncDisposable
{
    /// <summary>Starts listening. Fails if the port is in use, or the address is not this machine's.</summary>
    Task StartAsync();
}
