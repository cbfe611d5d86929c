using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Clusters;

/// <summary>A target with the client that talks to it.</summary>
internal sealed record Connection(Home Home, ServerChoice Servers, StoreClient Client) : IDisposable
{
    public void Dispose()
    {
        Client.More?.Dispose();
        Client.Dispose();
    }
}
