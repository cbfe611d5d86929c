using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Clusters;

/// <summary>The nodes in the local cluster file, which is read again when one of them fails.</summary>
internal sealed class LocalServers(Home home) : IMoreServers
{
    public IReadOnlyList<Server> Known { get; private set; } = [];

    public void Failed(Server server)
    {
        try
        {
            Known = home.Existing()?.Servers() ?? Known;
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            // It is being edited. The next failure reads it again.
        }
    }

    public void Dispose()
    {
    }
}
