using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Consensus;
using OrleansKv.Providers;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Embedded;

/// <summary>
/// Carries out the options Joining and Leaving. Every voter runs it, and the replicas finish a change by themselves, so
/// any silo may be restarted at any time.
/// </summary>
/// <remarks>
/// A removed replica serves no grain, not even for its last write. So a node that is up is removed only once its silo
/// has been started with the node in Leaving, which it announces in a key.
/// </remarks>
/// <param name="store">A client that goes through this node.</param>
/// <param name="cluster">The key prefix of the cluster.</param>
internal sealed class RequestedVoterChange(
    ReplicaHost host, OrleansKvEmbeddedOptions options, IKeyValueClient store, string cluster, ILogger log,
    TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a leaving node must be unable to vote before it counts as dead rather than stalled.</summary>
    private static readonly TimeSpan Absence = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan NoticePause = TimeSpan.FromSeconds(10);

    private static readonly WriteOptions Announced = new() { TimeToLive = TimeSpan.FromSeconds(3) };

    private readonly NodeSet _joining = options.NodesOf(options.Joining);
    private readonly NodeSet _leaving = options.NodesOf(options.Leaving);
    private readonly Dictionary<NodeId, long> _absentSince = [];
    private long? _noticed;
    private NodeSet _reported;

    /// <summary>
    /// Explains why this silo cannot use its replica, if the cause is the addition or removal of a node; otherwise
    /// null.
    /// </summary>
    public string? Missing => host.Voters switch
    {
        { Standing: Standing.Removed } =>
            "its node was removed. Stop this silo once the remaining ones have logged that the change is complete",
        { Standing: Standing.NotAdded } when !_joining.Contains(Self) =>
            $"the store was formed without {options.EntryOf(Self)}. To add it, name it in the option Joining",
        { Standing: Standing.NotAdded } =>
            "its node has not been added yet. Start the existing nodes with the same Nodes and Joining",
        { Standing: Standing.Forming or Standing.NoVote } => null,
        { Next.IsEmpty: false } voters when !voters.Current.Contains(Self) || _leaving.Contains(Self) => State(voters),
        _ when _leaving.Contains(Self) =>
            "its node is in Leaving, and without HttpPort the silo only helps to hand over the data",
        _ => null,
    };

    private NodeId Self => host.Self;

    /// <summary>
    /// Keeps applying the requested change and logging its progress. Returns only when this node has been removed, and
    /// the remaining ones no longer need it to learn that.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        for (; host.Voters is var voters and not { Standing: Standing.Removed, IsConfirmed: true };
            await Task.Delay(Pause, time, cancellation))
        {
            if (voters.Standing != Standing.Voter) continue;
            var (add, remove) = (_joining - voters.Current, _leaving & voters.Current);
            if (!voters.Next.IsEmpty) Notice(State(voters));
            else if (!(add | remove).IsEmpty) Notice(await BeginAsync(add, remove, cancellation));
            else if (voters is { Filling.IsEmpty: true, IsConfirmed: true } && voters.Current != _reported)
                Report(_reported = voters.Current);
        }
    }

    private string State(VoterStatus voters) =>
        $"the data is being copied to {options.Describe(voters.Next)}"
        + (voters.Progress is { } done ? $" ({(int)(100 * done)}%)" : "")
        + (voters.Problem is { } problem ? $"; {problem.TrimEnd('.')}" : "");

    /// <returns>Why the change cannot begin yet; null if it has begun, or this node is not ready.</returns>
    private async Task<string?> BeginAsync(NodeSet add, NodeSet remove, CancellationToken cancellation)
    {
        if (!host.IsReady) return null; // the start reports it
        NodeSet inUse = default;
        try
        {
            if (remove.Contains(Self))
                await store.TrySetAsync(KeyOf(Self), Value.FromText(""), Announced, cancellation);
            foreach (var node in remove.ToArray().Where(node => !IsAbsent(node)))
                if (await store.TryGetAsync(KeyOf(node), null, cancellation) is not ReadResult.Found)
                    inUse = inUse.With(node);
        }
        catch (KeyValueException e)
        {
            return e.Message;
        }
        if (!inUse.IsEmpty) return $"restart {options.Describe(inUse)} with the same Leaving, or stop it";
        return (await host.ChangeVotersAsync(new(add, remove, default)).WaitAsync(cancellation)).Refusal;
    }

    private string KeyOf(NodeId node) => ProviderKeys.Leaving(cluster, node);

    private bool IsAbsent(NodeId node)
    {
        if (host.Replicas.Where(link => link.IsVoting).Contains(node)) _absentSince.Remove(node);
        else _absentSince.TryAdd(node, time.GetTimestamp());
        return _absentSince.TryGetValue(node, out var since) && time.GetElapsedTime(since) >= Absence;
    }

    private void Notice(string? state)
    {
        if (state is null || (_noticed is { } last && time.GetElapsedTime(last) < NoticePause)) return;
        _noticed = time.GetTimestamp();
        Log.ChangePending(log, state.TrimEnd('.'));
    }

    /// <summary>
    /// Logs a completed change, and warns if the Nodes option differs from the actual voters. Such a difference alone
    /// never changes the voters.
    /// </summary>
    private void Report(NodeSet voters)
    {
        var (listed, names) = (options.NodesOf(options.Nodes), options.Describe(voters));
        if (!(_joining | _leaving).IsEmpty) Log.ChangeComplete(log, names);
        if (voters.Count % 2 == 0) Log.EvenNodes(log, voters.Count, voters.Count - 1);
        if (voters - listed is { IsEmpty: false } unlisted) Log.UnlistedNodes(log, unlisted);
        if (listed - voters - _leaving is { IsEmpty: false } idle) Log.NodesWithoutVote(log, options.Describe(idle));
    }
}
