using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Clusters;

/// <summary>The servers that a command uses, the client that talks to them, and the local cluster's folder.</summary>
internal sealed record Connection(Home Home, ServerChoice Servers, StoreClient Client) : IDisposable
{
    public void Dispose()
    {
        Client.More?.Dispose();
        Client.Dispose();
    }
}
