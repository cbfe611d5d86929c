using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>
/// Hands the keys over during a change of voters: makes sure that a majority of the old and of the new voters holds
/// each key's chosen entry (rules R74, R75 and R161). Progress is not stored, so another node or configuration starts
/// again from the first key.
/// </summary>
/// <param name="repair">Proposes a key's current entry again, unchanged; returns false on failure.</param>
internal sealed class Handover(
    ReplicaSet replicas, ITermSource terms, OperationClock clock, Replica replica, ClusterConfiguration joint,
    Func<Key, Task<bool>> repair, CancellationToken stop)
{
    /// <summary>The most repairs that run in parallel. Each may carry 1 MiB.</summary>
    private const int Parallel = 16;

    /// <summary>How many times a page of differing keys is tried before the handover starts over.</summary>
    private const int TriesOfPage = 3;

    private const string RepairFailed = "a key could not be written to a majority of both the old and the new voters";

    private readonly Quorum _quorum = joint.ToQuorum();
    private Floor? _seal;
    private string? _after;
    private long _proven;
    private int _triesOfAll = PeerRequest.Heads.TriesOfAll;

    /// <summary>The digest of the range that is being proven key by key, because the replicas differ in it.</summary>
    private HeadDigest? _disputed;

    /// <summary>Whether a <see cref="CensusComparison"/> has failed, so that ranges must be compared.</summary>
    private bool _needsRanges;

    /// <summary>Pages of the keys that the census comparison could not prove; null until it has run.</summary>
    private Queue<Key[]>? _unproven;

    /// <summary>The replicas whose censuses matched: a majority of both sets, which has stored the seal.</summary>
    private List<IReplicaLink> _sealedReplicas = [];

    /// <summary>How many times the first page of <see cref="_unproven"/> has failed.</summary>
    private int _failuresOfPage;

    /// <summary>Rows that each replica returns per page. The simulation uses fewer.</summary>
    public int PageRows { get; init; } = Limits.PageKeys;

    /// <summary>The number of keys handed over so far.</summary>
    public long Proven => Volatile.Read(ref _proven);

    public bool IsDone { get; private set; }

    private string NoAnswer => $"no majority of both {joint.Current} and {joint.Target} has caught up and answered";

    /// <summary>Hands over the next page of keys.</summary>
    /// <returns>Why the step must be retried; null if it succeeded.</returns>
    public async Task<string?> StepAsync()
    {
        if (_unproven is not null) return await RepairNextAsync(_unproven);

        // The seal passes the old voters' promises on to the new voters, which could otherwise accept an unfinished
        // write that a later one has superseded (rule R74).
        if ((_seal ??= await SurveyAsync()) is not { } seal)
            return $"no majority of {joint.Current} has finished counting its keys and responded";
        var request = new Request.Seal(terms.Epoch, seal.Ballot, seal.Revision);
        return await (_disputed is null ? CompareAsync(request) : ProveEachAsync(request));
    }

    private async Task<string?> CompareAsync(Request.Seal seal)
    {
        var request = new PeerRequest.Heads(_after, PeerRequest.Heads.Pages * PageRows, seal)
        {
            ConfigurationEpoch = joint.ConfigurationEpoch,
            MayCoverAll = _after is null && _triesOfAll > 0,
        };
        var answers =
            await Majority.AskEachAsync(replicas, request, reply => reply as PeerReply.Heads, clock.Deadline);
        if (answers is not [{ Answer.Of: var first }, ..]) return NoAnswer;
        if (request.MayCoverAll) _triesOfAll--;

        // Equal digests mean that both majorities hold the same ballots, which proves the whole range (rule R75).
        if (answers.All(reply => reply.Answer.Of == first)) Advance(first.Rows, first.Last);
        else if (!request.MayCoverAll) _disputed = first;
        else if (!_needsRanges) await CompareCensusesAsync(request, answers);
        return null;
    }

    /// <summary>Tries to prove all keys but the recently changed ones, without a scan (rule R161).</summary>
    /// <param name="answers">The answers of a majority of both sets of voters, which have stored the seal.</param>
    private async Task CompareCensusesAsync(
        PeerRequest.Heads request, IReadOnlyList<(NodeId From, PeerReply.Heads Answer)> answers)
    {
        var links = replicas.LinksOf(_quorum);
        var peers = answers.Join(links, reply => reply.From, link => link.Node, (reply, link) => (link, reply.Answer))
            .ToList();

        // A link may be gone if the voters have changed meanwhile, and the remaining replicas would prove nothing.
        if (peers.Count != answers.Count) return;
        var comparison = new CensusComparison(replica, replicas, clock, request, PageRows);
        var result = await comparison.FindDifferencesAsync(peers, stop);
        _needsRanges = result.NeedsRanges;
        if (result.Differences is not { } differing) return;

        // A key that differs at any one of the replicas is not proven, whatever the others hold.
        var keys = differing.Select(row => row.Key).Distinct().ToList();
        _unproven = new(keys.Chunk(PageRows));
        _sealedReplicas = peers.ConvertAll(peer => peer.link);
        _failuresOfPage = 0;
        Interlocked.Add(ref _proven, Math.Max(0, replica.Store.Count - keys.Count));
    }

    /// <summary>Proves or repairs the next page of keys that the censuses have not proven.</summary>
    private async Task<string?> RepairNextAsync(Queue<Key[]> unproven)
    {
        if (unproven.TryPeek(out var keys))
        {
            if (!await RepairAllAsync(await StillDifferingAsync(keys)))
            {
                if (++_failuresOfPage < TriesOfPage) return RepairFailed;

                // Start over instead of retrying: the next comparison may prove a key without a write, which helps if
                // the key is contended or full disks reject it.
                _unproven = null;
                Volatile.Write(ref _proven, 0);
                return RepairFailed;
            }
            unproven.Dequeue();
            _failuresOfPage = 0;
            Interlocked.Add(ref _proven, keys.Length);
        }
        IsDone = unproven.Count == 0;
        return null;
    }

    /// <summary>Leaves out the keys for which all sealed replicas now hold the same entry (rule R161).</summary>
    private async Task<IEnumerable<Key>> StillDifferingAsync(Key[] keys)
    {
        // This request carries no seal, so only the replicas that are known to have stored it may be counted.
        var request = new PeerRequest.Ballots(keys) { ConfigurationEpoch = joint.ConfigurationEpoch };
        var replies = await Task.WhenAll(_sealedReplicas.Select(link => link.AskAsync(request, replicas)));
        var answers = replies.OfType<PeerReply.Ballots>().Where(answer => answer.Held.Count == keys.Length).ToList();

        // Fewer replicas may not be a quorum, and ballots of different clear epochs need not name the same entry.
        if (answers.Count != replies.Length || answers.Any(answer => answer.Epoch != answers[0].Epoch)) return keys;
        return keys.Where((_, index) => !IsHeldByAll(index));

        bool IsHeldByAll(int index)
        {
            // No ballot is reported for an entry that a clear hides, so absence is left to a proposal.
            var accepted = answers[0].Held[index].Accepted;
            return !accepted.IsNone && answers.All(answer => answer.Held[index].Accepted == accepted);
        }
    }

    private async Task<bool> RepairAllAsync(IEnumerable<Key> keys)
    {
        foreach (var chunk in keys.Chunk(Parallel))
            if ((await Task.WhenAll(chunk.Select(repair))).Contains(false))
                return false;
        return true;
    }

    private async Task<string?> ProveEachAsync(Request.Seal seal)
    {
        var request = new PeerRequest.HandOver(seal, _after, PageRows)
        {
            ConfigurationEpoch = joint.ConfigurationEpoch,
        };
        var pages = await Majority.AskEachAsync(
            replicas, request, reply => reply as PeerReply.HandedOver, clock.Deadline);
        if (pages is null) return NoAnswer;

        // Stop at the end of the shortest page. Beyond it, a replica's unread keys would look absent (rule R75).
        var last = pages.Select(page => page.Answer.Last).OfType<string>().Min(KeyOrder.Instance);
        var keys = HeldBy(pages, last);
        var unproven = keys.Where(key => !IsProven(key.Value, pages)).Select(key => key.Key);
        if (!await RepairAllAsync(unproven)) return RepairFailed;
        Advance(keys.Count, last);
        return null;
    }

    private void Advance(int keys, string? last)
    {
        Interlocked.Add(ref _proven, keys);
        _after = last;
        IsDone = last is null;
        if (last is not null && !KeySpan.IsBelow(last, _disputed?.Last)) _disputed = null;
    }

    /// <summary>
    /// Computes the seal, a ballot above every promise of a majority of the old voters, along with their highest
    /// revision. Null if no majority answers.
    /// </summary>
    private async Task<Floor?> SurveyAsync()
    {
        var request = new PeerRequest.Highest { ConfigurationEpoch = joint.ConfigurationEpoch };
        var answers = await Majority.AskAsync(
            replicas.OldVotersOf(_quorum), request, reply => reply as PeerReply.Highest, clock.Deadline);
        return answers is null
            ? null
            : new(answers.Max(highest => highest.Of.Ballot).Seal(), answers.Max(highest => highest.Of.Revision));
    }

    /// <summary>
    /// Groups the replicas' pages by key: one accepted ballot per replica, or none where a replica lacks the key. Only
    /// the range that all pages cover is included.
    /// </summary>
    private static Dictionary<Key, Ballot[]> HeldBy(
        IReadOnlyList<(NodeId From, PeerReply.HandedOver Answer)> pages, string? last)
    {
        var keys = new Dictionary<Key, Ballot[]>(pages[0].Answer.Held.Count);
        for (var i = 0; i < pages.Count; i++)
            foreach (var (key, accepted) in pages[i].Answer.Held)
            {
                if (last != pages[i].Answer.Last && KeyOrder.Instance.Compare(key.Text, last) > 0) break;
                if (!keys.TryGetValue(key, out var held)) keys[key] = held = new Ballot[pages.Count];
                held[i] = accepted;
            }
        return keys;
    }

    /// <summary>
    /// Whether a quorum holds the same accepted ballot for a key, which proves its entry chosen (rule R20).
    /// </summary>
    private bool IsProven(Ballot[] held, IReadOnlyList<(NodeId From, PeerReply.HandedOver Answer)> pages)
    {
        foreach (var accepted in held)
        {
            var holders = default(NodeSet);
            for (var i = 0; i < held.Length; i++)
                if (held[i] == accepted)
                    holders = holders.With(pages[i].From);
            if (_quorum.IsMet(holders)) return true;
        }
        return false;
    }
}
