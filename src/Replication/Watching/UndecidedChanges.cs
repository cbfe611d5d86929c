using System.Runtime.CompilerServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Finds the entries of this replica that may still become chosen (rule R184). That can happen without another change
/// here, so a new watch must settle them before it skips their change numbers.
/// </summary>
/// <remarks>
/// A peer's catch-up stores or supersedes every entry that it examines (rules R31 and R32). So only the changes that no
/// majority has examined yet are in question, usually those of the last two seconds.
/// </remarks>
internal sealed class UndecidedChanges(ReplicaSet replicas, ITermSource terms, OperationClock clock)
{
    /// <summary>
    /// For each peer, the highest change of this replica that it is known to have examined. Also the lock for the
    /// fields below.
    /// </summary>
    private readonly Dictionary<NodeId, long> _examined = [];

    /// <summary>The configuration epoch in which the peers reported those numbers.</summary>
    private long _configuration;
    private long? _askedAt;
    private Task _asking = Task.CompletedTask;

    /// <summary>Lists the changes up to a number that concern a watch, and that a majority may not hold.</summary>
    public async IAsyncEnumerable<List<Changed>> UpToAsync(
        long end, ChangeFeed feed, Interest interest, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var since = 0L; since < end && ExaminedByMajority() < end;)
        {
            await AskPeersAsync().WaitAsync(cancellation);
            since = Math.Max(since, Math.Min(end, ExaminedByMajority()));
            var upTo = Math.Min(end, since + Limits.PageKeys);
            if (await feed.BetweenAsync(since, upTo, interest, cancellation) is [_, ..] changes)
                yield return await WithoutChosenAsync(changes).WaitAsync(cancellation);
            since = upTo;
        }
    }

    private long ExaminedByMajority()
    {
        var quorum = replicas.Quorum;
        var holders = NodeSet.Of(replicas.Self);
        if (quorum.IsMet(holders)) return long.MaxValue;
        lock (_examined)
        {
            if (_configuration != quorum.ConfigurationEpoch) return 0;
            foreach (var (peer, change) in _examined.OrderByDescending(known => known.Value))
                if (quorum.IsMet(holders = holders.With(peer)))
                    return change;
            return 0;
        }
    }

    /// <summary>Asks how far each peer has caught up, at most once per ping interval for all watchers.</summary>
    /// <returns>A task that completes with the first answer. Later ones shorten the search when they arrive.</returns>
    private Task AskPeersAsync()
    {
        lock (_examined)
        {
            if (clock.Now - _askedAt < clock.Timing.Ping) return _asking;
            _askedAt = clock.Now;
        }
        Task[] answers = [.. replicas.Links.Skip(1).Where(link => link.IsVoting).Select(AskAsync)];
        Task first = answers is [] ? Task.CompletedTask : Task.WhenAny(answers);
        lock (_examined) return _asking = first;
    }

    private async Task AskAsync(IReplicaLink peer)
    {
        var ask = new PeerRequest.Copies([]) { ConfigurationEpoch = terms.ConfigurationEpoch };
        if (await peer.AskAsync(ask, replicas) is not PeerReply.Copies reply) return;
        lock (_examined)
        {
            if (ask.ConfigurationEpoch < _configuration) return;
            if (ask.ConfigurationEpoch > _configuration) _examined.Clear();
            _configuration = ask.ConfigurationEpoch;
            _examined[peer.Node] = reply.Examined.GetValueOrDefault(replicas.Self);
        }
    }

    /// <summary>Drops the keys for which a majority holds this replica's ballot, in one round (rule R20).</summary>
    private async Task<List<Changed>> WithoutChosenAsync(List<Changed> changes)
    {
        var ask = new PeerRequest.Ballots([.. changes.Select(changed => changed.Key)])
        {
            ConfigurationEpoch = terms.ConfigurationEpoch,
        };
        if (await replicas.Links[0].AskAsync(ask, replicas) is not PeerReply.Ballots own) return changes;
        var answers = await Majority.AskAsync(
            replicas, ask, reply => reply is PeerReply.Ballots held && held.Held.Count == changes.Count ? held : null,
            clock.RoundEnd, own);
        return answers is null
            ? changes
            : [.. changes.Where((_, i) => answers.Any(answer => answer.Held[i].Accepted != own.Held[i].Accepted))];
    }
}
