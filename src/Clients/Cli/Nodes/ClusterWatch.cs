using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Nodes;

/// <summary>
/// Polls the chosen servers and the other nodes that they name: a change may remove all servers that the user named.
/// </summary>
internal sealed class ClusterWatch(TimeProvider time, Connection connection) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly NodeClient _nodes = new(time, connection.Client.Access);
    private IReadOnlyList<Server> _named = [];

    /// <summary>The statuses from the last poll, one for each node that answered.</summary>
    public IReadOnlyList<ClusterStatus> Answers { get; private set; } = [];

    public ClusterStatus? Newest => StatusVoters.Newest(Answers);

    /// <summary>Where a request goes: the servers that the user chose, without those that have no vote.</summary>
    public ServerChoice Servers { get; private set; } = connection.Servers;

    public ClusterStatus? Of(string node) => Answers.FirstOrDefault(status => status.Node == node);

    /// <summary>Whether a majority of a status's voters is known to have stored the end of their change.</summary>
    public bool IsConfirmed(ClusterStatus status) => Answers.Any(answer =>
        answer.Change is null && answer.ConfigurationEpoch >= status.ConfigurationEpoch
        && (answer.Voters ?? []).SequenceEqual(status.Voters ?? []) && answer.VotersConfirmed == true);

    /// <param name="name">Its letter or its host.</param>
    /// <exception cref="CliException">No node has this name.</exception>
    public string NodeOf(string name) => NodeId.TryParse(name, out var node)
        ? $"{node}"
        : ServerNames.Find(_named, name)?.Name
            ?? throw CliException.Usage($"'{name}' is not the name of a node: use its letter, A to Z, or its host.");

    public async Task PollAsync(CancellationToken cancellation)
    {
        var chosen = connection.Servers.Servers;
        Server[] all = [.. chosen.Concat(_named).DistinctBy(server => server.Address)];
        var answers = await Task.WhenAll(all.Select(server => _nodes.StatusAsync(server, cancellation)));
        // Behind a forwarded port, the address of a node may lead to another cluster.
        var own = StatusVoters.Newest(answers.Take(chosen.Count))?.ClusterId ?? Newest?.ClusterId;
        bool IsOwn(ClusterStatus? status) => own is null || (status?.ClusterId ?? own) == own;
        Answers = [.. answers.Where(IsOwn).OfType<ClusterStatus>().DistinctBy(status => status.Node)];
        if (Newest is not { } newest) return;
        var scheme = chosen[0].IsEncrypted ? "https" : "http";
        _named =
        [
            .. newest.Nodes.Where(node => node.Http is not null)
                .Select(node => new Server(node.Node, $"{scheme}://{node.Http}")),
        ];
        Server[] ready = [.. chosen.Where((_, i) => answers[i] is { Ready: true })];
        Server[] members = [.. chosen.Where((_, i) => answers[i]?.IsOutside() == false)];
        Servers = (ready.Length > 0 ? ready : members) is { Length: > 0 } best
            ? connection.Servers with { Servers = best }
            : connection.Servers;
    }

    public async Task PollLaterAsync(CancellationToken cancellation)
    {
        await Task.Delay(PollInterval, time, cancellation);
        await PollAsync(cancellation);
    }

    public void Dispose() => _nodes.Dispose();
}
