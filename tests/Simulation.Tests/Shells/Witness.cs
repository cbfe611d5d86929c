using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Sees all disks and all answers to peers, which no node can: what is chosen, and whether a node
/// promised what is not on its disk. It is a second judge beside the model, and adds nothing to the history.
/// </summary>
internal sealed class Witness(ShellWorld world)
{
    private readonly ChosenLog _chosen = new(world.Plan.Voters);
    private readonly Dictionary<(Key, long Revision), HashSet<Entry>> _seen = [];
    private readonly HashSet<(Key, OperationId)> _expired = [];
    private readonly Dictionary<OperationId, long> _livesUntil = [];
    private readonly Dictionary<OperationId, long> _absoluteExpiries = [];
    private readonly HashSet<OperationId> _keepingExpiry = [];
    private readonly Dictionary<OperationId, int> _requests = [];
    private readonly Aging.ErasureWitness _erasures = new(world, world.Plan.Timing.Grace);
    private readonly List<Action> _atTheEnd = [];
    private readonly Dictionary<ClusterConfiguration, HashSet<NodeId>> _formed = [];
    private readonly Dictionary<long, ClusterConfiguration> _later = [];

    /// <summary>Null until a majority has stored it: before that nothing can be chosen.</summary>
    public ClusterConfiguration? Cluster { get; private set; }

    /// <summary>How often a key began under a share term.</summary>
    public int Claims { get; private set; }

    /// <summary>Every prepare of a single key that has reached a peer, and when it first did.</summary>
    public Dictionary<(Key Key, Ballot Term), long> Prepares { get; } = [];

    /// <inheritdoc cref="ChosenKey.Latest"/>
    public Entry? Latest(Key key) => _chosen.Latest(key);

    public void Retried(Change change) => _chosen.Retried(change);

    /// <summary>From now on its time to live counts, if it has one.</summary>
    public void Asked(Change change)
    {
        _requests[change.Id] = _requests.GetValueOrDefault(change.Id) + 1;
        if (change.TimeToLive.WholeMilliseconds() != 0)
            _livesUntil.TryAdd(change.Id, world.EarliestClock + change.TimeToLive.WholeMilliseconds());
        if (!change.Expiry.IsNone) _absoluteExpiries[change.Id] = change.Expiry.Milliseconds;
        if (change.Kind is ChangeKind.Increment or ChangeKind.Append) _keepingExpiry.Add(change.Id);
    }

    /// <summary>A client was answered that its change did nothing. Unless it asks again, that must stay true.</summary>
    public void Refused(Key key, Change change, Outcome answer) => _atTheEnd.Add(() =>
    {
        if (_requests[change.Id] == 1 && Revisions(key, change) is [var revision, ..])
            InnerChecks.Fail(key, $"{change.Id} was answered with {answer}, and applied at {revision}");
    });

    public IReadOnlyList<long> Revisions(Key key, Change change) =>
    [
        .. _chosen.Revisions(key, change.Id).Where(revision => _chosen.IsChosen(key, change, revision)),
    ];

    /// <summary>
    /// Judged at the end: of two accepts of one key in one commit the disk shows the later only, so that what
    /// is chosen may show late.
    /// </summary>
    public void Acknowledged(Key key, Change change, long revision) => _atTheEnd.Add(() =>
    {
        _chosen.Acknowledged(key, change.Id, revision);
        if (!_chosen.IsChosen(key, change, revision))
            InnerChecks.Fail(key, $"{change} was acknowledged at {revision}, which is another request's");
    });

    public void Shown(Key key, long revision, Value value) =>
        _atTheEnd.Add(() => _chosen.Shown(key, revision, value));

    /// <summary>A client was told that everything before this clear epoch is cleared.</summary>
    /// <param name="floor">Every entry of that epoch or a later one has a higher revision (rule R42).</param>
    public void Cleared(long epoch, long floor) => _atTheEnd.Add(() =>
    {
        foreach (var ((key, revision), entries) in _seen)
            if (revision <= floor && entries.Any(entry => entry.Epoch >= epoch))
                InnerChecks.Fail(key, $"revision {revision} after a clear to {epoch} with the floor {floor}");
    });

    /// <summary>
    /// A history alone allows a delete that is never answered to take effect at any time, so it rarely shows that a
    /// listing has relied on one before it was chosen (rule R64).
    /// </summary>
    /// <returns>What to call if the listing that begins now leaves the key out.</returns>
    public Action Listing(Key key)
    {
        var before = _chosen.Latest(key);
        return () =>
        {
            if (before is not { IsTombstone: false } || _chosen.Latest(key)!.Revision != before.Revision) return;
            var needed = world.Plan.Changes > 0 ? 1 : world.Quorum; // the disks that had a clear may be gone
            if (world.Nodes.Count(node => node.Disk.Content.State.Epoch > before.Epoch) < needed)
                InnerChecks.Fail(key, $"a listing leaves out revision {before.Revision}, and nothing later is chosen");
        };
    }

    /// <summary>Every entry of the key that some replica has accepted so far.</summary>
    public IEnumerable<Entry> Accepted(Key key) =>
        _seen.Where(same => same.Key.Item1 == key).SelectMany(same => same.Value);

    /// <inheritdoc cref="ChosenKey.Changes"/>
    public IEnumerable<AppliedChange> Changes(Key key) => _chosen.Changes(key);

    public void JudgeTheRest()
    {
        foreach (var judge in _atTheEnd) judge();
    }

    /// <summary>A disk lost before the others know of its cluster takes that cluster with it.</summary>
    public void Formed(NodeId node, MemoryStore disk, ClusterConfiguration configuration) => Guard(() =>
    {
        var isMember = configuration.HasMember(node, disk.Identity.DiskId);
        if (configuration.ConfigurationEpoch > 1)
        {
            Reconfigured(configuration);
            if (isMember) _chosen.Entered(node, configuration.ToQuorum(), disk.Read);
            return;
        }
        if (!isMember) return; // it is about to be added
        if (!_formed.TryGetValue(configuration, out var holders)) _formed[configuration] = holders = [];
        holders.Add(node);
        if (holders.Count < world.Quorum) return;
        Cluster ??= configuration;
        if (Cluster.ClusterId != configuration.ClusterId)
            InnerChecks.Fail(null, $"two clusters: {Cluster.ClusterId:N} and {configuration.ClusterId:N}");
    });

    /// <summary>A configuration is that of the cluster as soon as the first node has stored it.</summary>
    private void Reconfigured(ClusterConfiguration next)
    {
        if (_later.TryAdd(next.ConfigurationEpoch, next))
        {
            world.Note(null, $"configuration {next.ConfigurationEpoch}: {next.ToQuorum()}");
            Cluster = _later[_later.Keys.Max()];
        }
        else if (!_later[next.ConfigurationEpoch].Equals(next))
            InnerChecks.Fail(null, $"two configurations with the epoch {next.ConfigurationEpoch}");
    }

    /// <summary>
    /// Whether the key is a successor key. These have quorums of their own, and are judged by the configurations that
    /// follow.
    /// </summary>
    private static bool IsSuccessor(Key key) => key.Text.Contains("/.next/", StringComparison.Ordinal);

    /// <summary>A row was synced.</summary>
    public void Stored(
        NodeId node,
        Guid disk,
        Key key,
        (ReplicaState State, Register? Row) before,
        (ReplicaState State, Register? Row) after,
        params ClusterConfiguration?[] configurations) => Guard(() =>
    {
        world.Note(key, $"{node} stores {after.Row}");
        // The commit may also have stored the next configuration.
        var voting = configurations.FirstOrDefault(stored => stored?.HasMember(node, disk) == true);
        if (voting is null) InnerChecks.Fail(key, $"{node} votes with a disk that the cluster does not know");
        if (voting is null || IsSuccessor(key)) return;
        // A promise stores nothing new: the entry may be one that its disk has altered.
        if (after.Row is { Entry: { } entry } row && row.Accepted != before.Row?.Accepted)
            See(key, row.Accepted, entry);
        _chosen.Stored(node, key, before, after, voting.ToQuorum());
        _erasures.Stored(node, disk, key, after.State.Epoch, before.Row, after.Row);
    });

    /// <summary>What is answered to a peer must be on disk.</summary>
    public void Answered(ShellNode node, PeerRequest.Protocol asked, Reply reply) => Guard(() =>
    {
        var (disk, request) = (node.Disk.Content, asked.Request);
        var key = (request as Request.OfKey)?.Key;
        var promised = key is { } k && disk.Read(k) is { } row ? row.Promised : disk.State.Floor.Ballot;
        var isTrue = (request, reply) switch
        {
            (Request.Accept m, Reply.Acceptance) => promised >= m.Ballot,
            (Request.Prepare m, Reply.Promise) => promised >= m.Ballot,
            (Request.InstallEpoch m, Reply.CurrentEpoch) => disk.State.Epoch >= m.Epoch,
            (Request.RaiseFloor m, Reply.CurrentEpoch) => disk.State.Floor.Revision >= m.Revision,
            _ => true,
        };
        if (!isTrue) InnerChecks.Fail(key, $"{node.Id} answered {request} before its sync");
        if (request is Request.Prepare prepare) Prepares.TryAdd((prepare.Key, prepare.Ballot), world.Now);
        if ((request, reply) is (Request.Accept accept, Reply.Acceptance) && !IsSuccessor(accept.Key))
            Accepted(node.Id, accept, _later.GetValueOrDefault(asked.ConfigurationEpoch)?.ToQuorum());
    });

    private void Accepted(NodeId node, Request.Accept m, Quorum? quorum)
    {
        See(m.Key, m.Ballot, m.Entry);
        if (m.Ballot.Seq > Ballot.TermLength && m.Ballot.Term.Next() == m.Ballot) Claims++;
        var row = new Register(m.Ballot, m.Ballot, m.Entry);
        _chosen.Stored(node, m.Key, (ReplicaState.Initial, null), (ReplicaState.Initial, row), quorum);
    }

    private void See(Key key, Ballot ballot, Entry entry)
    {
        _chosen.Proposed(key, ballot, Ballot.None, entry);
        if (!_seen.TryGetValue((key, entry.Revision), out var same)) _seen[(key, entry.Revision)] = same = [];
        if (!same.Add(entry) || SlotExecution.OfSlot(key) is not null || IsOfRetryLog(key)) return;
        if (key == ControlKeys.ClearTarget) return; // nodes write it, and not only to expire it
        if (world.Plan.TransactionClients > 0) return; // only the model judges the expiries of transactions
        if (world.Plan.MostClocksAreWrong) return;
        CheckExpiry(key, entry);
        foreach (var applied in entry.Applied)
            if (applied.Id.High >> 63 == 0 && _expired.Add((key, applied.Id)))
                Expired(key, entry, applied);
    }

    private static bool IsOfRetryLog(Key key) =>
        key == RetryLogPage.Key || key.Text.StartsWith("_/membership/.retries/", StringComparison.Ordinal);

    /// <summary>A time to live may not be shortened, whatever the clock of the node that proposed the change.</summary>
    private void CheckExpiry(Key key, Entry entry)
    {
        if (entry is not { IsTombstone: false, ExpiresAt: > 0, Applied: { Count: > 0 } applied }) return;
        foreach (var change in applied)
            if (change.Revision == entry.Revision
                && _livesUntil.TryGetValue(change.Id, out var until) && entry.ExpiresAt < until && IsNew(entry, change))
                InnerChecks.Fail(key, $"{change.Id} expires {until - entry.ExpiresAt} ms early");
    }

    /// <summary>An increment keeps the expiry of the value that it finds.</summary>
    private static bool IsNew(Entry entry, AppliedChange change) =>
        change.Number is null || change.Number == entry.ExpiresAt;

    /// <summary>
    /// Only nodes make such ids, when they expire a value: it must have been overdue by the clocks that are right.
    /// </summary>
    private void Expired(Key key, Entry entry, AppliedChange applied)
    {
        if (!WasOverdue(key, entry, applied.Revision - 1))
            InnerChecks.Fail(key, $"{applied.Id} expired at {applied.Revision} what was not overdue");
    }

    /// <summary>
    /// Whether the value at an earlier revision of the entry is overdue. A value that is written and expired in one
    /// accept reaches no disk. Its expiry then shows in the request, in an earlier accept of the same change, which was
    /// not chosen, or in the value whose expiry the change kept.
    /// </summary>
    private bool WasOverdue(Key key, Entry entry, long revision)
    {
        if (_seen.TryGetValue((key, revision), out var stored) && stored.Any(IsOverdue)) return true;
        foreach (var change in entry.Applied)
        {
            if (change.Revision != revision) continue;
            if (_absoluteExpiries.TryGetValue(change.Id, out var expiry) && expiry <= world.LatestClock) return true;
            return Accepted(key).Any(other => other.Find(change.Id)?.Revision == other.Revision && IsOverdue(other))
                || (_keepingExpiry.Contains(change.Id) && WasOverdue(key, entry, revision - 1));
        }
        return false;
    }

    private bool IsOverdue(Entry entry) => entry.IsOverdue(world.LatestClock);

    /// <summary>The code that is watched must not swallow what is found.</summary>
    private void Guard(Action watch)
    {
        try
        {
            watch();
        }
        catch (Violation broken)
        {
            world.Fail(broken);
        }
    }
}
