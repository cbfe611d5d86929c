namespace OrleansKv.Cli.Http;

/// <summary>A source of additional nodes to fail over to, beyond the servers that a command started with.</summary>
internal interface IMoreServers : IDisposable
{
    IReadOnlyList<Server> Known { get; }

    /// <summary>Whether <see cref="Search"/> is likely to find servers that are not known yet.</summary>
    bool ExpectsMore => false;

    /// <summary>Looks for the other nodes in the background, because a server is late or slow.</summary>
    void Search()
    {
    }

    /// <summary>Called after a server has answered.</summary>
    Task AnsweredAsync() => Task.CompletedTask;

    /// <summary>Called after an attempt at this server has failed: the nodes may have changed.</summary>
    void Failed(Server server);
}
