using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// The in-memory state of a key that is in use: its proposer, and the value last read from this node's replica. The
/// key's grain holds this state, which is also the key's entry in the <see cref="ProposerCache"/>.
/// </summary>
internal sealed class ActiveKey
{
    private static readonly Reply.ReadAnswer NotRead = new(Ballot.None, null);

    private readonly ReplicaSet _replicas;
    private readonly Func<Key, KeyProposer> _newProposer;
    private readonly ProposerCache _cache;
    private volatile Reply.ReadAnswer _held = NotRead;
    private volatile bool _hasEnded;
    private int _uses;

    internal ActiveKey(Key key, ReplicaSet replicas, Func<Key, KeyProposer> newProposer, ProposerCache cache)
    {
        Key = key;
        _replicas = replicas;
        _newProposer = newProposer;
        _cache = cache;
        KeyProposer = newProposer(key);
    }

    public Key Key { get; }

    /// <summary>The activation that holds this key; null while there is none.</summary>
    public IKeyActivation? Grain { get; internal set; }

    /// <summary>The key's proposer. It is replaced only while the key has no <see cref="Users"/>.</summary>
    internal KeyProposer KeyProposer { get; private set; }

    /// <summary>
    /// The number of operations that are using the proposer. Changed under the lock of the cache, as are the next two.
    /// </summary>
    internal int Users { get; set; }

    /// <summary>The key's node in an eviction queue of the cache; null if it is in none.</summary>
    internal LinkedListNode<ActiveKey>? Place { get; set; }

    internal int ChargedBytes { get; set; }

    /// <summary>
    /// The size of the entry in memory. The proposer and the last read usually share it, so it counts once.
    /// </summary>
    internal int HeldBytes => Math.Max(KeyProposer.HeldBytes, _held.Entry?.Bytes ?? 0);

    /// <summary>
    /// Passes an operation from the grain to the proposer, unless the node has stopped waiting for the grain and
    /// submitted the operation itself.
    /// </summary>
    public void Propose(ProposerCall proposal)
    {
        if (_hasEnded || !proposal.TryBegin()) return;
        proposal.EnterGrain(_replicas.Self);
        try
        {
            KeyProposer.Submit(proposal);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            proposal.Fail(e); // the grain call is one-way, so an exception would not reach the caller
        }
    }

    /// <summary>
    /// Called by the grain: answers a get with the row of this node's replica, and if necessary with the entry that the
    /// proposer chose last (rule R123).
    /// </summary>
    public void Read(IGrainRead read)
    {
        MarkUsed();
        new Answer(this, read).Observe(withPromise: false);
    }

    /// <summary>Counts a use, for the cache. A count that is lost in a race does no harm.</summary>
    internal void MarkUsed()
    {
        if (_uses <= 1) _uses++;
    }

    /// <summary>Reads and resets the count of uses.</summary>
    /// <returns>How often it was used since the last call; at most 2.</returns>
    internal int TakeUses() => Interlocked.Exchange(ref _uses, 0);

    internal void ForgetRead() => _held = NotRead;

    /// <summary>Frees the entry in memory, as if the key had ended and become active again.</summary>
    internal void Renew()
    {
        ForgetRead();
        KeyProposer.Dispose();
        KeyProposer = _newProposer(Key);
    }

    internal void End()
    {
        _hasEnded = true;
        KeyProposer.Dispose();
    }

    /// <summary>
    /// One get in progress at the grain. The cached entry is checked against the replica every time, because other
    /// proposers write there too.
    /// </summary>
    private sealed class Answer(ActiveKey activeKey, IGrainRead read)
        : ChosenQuery(read.Epoch, read.ConfigurationEpoch), IReplyReceiver
    {
        private readonly OpenSpan? _span = NodeTraces.BeginGrain(read.Trace, activeKey._replicas.Self);
        private Reply.ReadAnswer _held = activeKey._held;
        private ChosenEntry? _chosen;

        private Ballot Known => _held.Entry?.Epoch == Epoch ? _held.Accepted : Ballot.None;

        public void Observe(bool withPromise) => activeKey._replicas.Links[0].Send(
            new(new Request.Read(activeKey.Key, Epoch, Known) { WithPromise = withPromise })
            {
                ConfigurationEpoch = ConfigurationEpoch,
                Trace = _span?.Context,
            },
            this);

        public void Receive(NodeId from, Reply reply)
        {
            if (reply is Reply.ReadAnswer seen) reply = WithValue(seen);
            if (_chosen is not null || reply is not Reply.ReadAnswer) End(reply);
            else if (read.NeedsTerm(_held)) activeKey.KeyProposer.AwaitChosen(this);
            else End(reply);
        }

        public override void Take(ChosenEntry? chosen)
        {
            _chosen = chosen;
            if (chosen is null) End(_held);
            else Observe(withPromise: true);
        }

        private Reply.ReadAnswer WithValue(Reply.ReadAnswer seen)
        {
            if (seen.Accepted == _held.Accepted)
                return seen.Promised is null ? _held : seen with { Entry = _held.Entry };
            activeKey._held = _held = new(seen.Accepted, seen.Entry);
            activeKey._cache.Measure(activeKey);
            return seen;
        }

        private void End(Reply seen)
        {
            _span?.Answered();
            read.Take(seen, _chosen);
        }
    }
}
