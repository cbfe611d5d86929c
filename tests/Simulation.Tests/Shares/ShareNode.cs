using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shares;

/// <summary>One node of a <see cref="ShareWalk"/>: its replica, which survives a crash, and its proposers.</summary>
internal sealed class ShareNode : ITermSource
{
    private readonly ShareWalk _walk;
    private readonly SortedDictionary<long, Key> _changes = [];
    private readonly Dictionary<Key, (Register Row, long Change)> _rows = [];

    /// <summary>The change number up to which everything of a peer was examined.</summary>
    private readonly Dictionary<NodeId, long> _examined = [];
    private readonly List<ShareProposer> _proposers = [];

    /// <summary>The proposer that gets the next change of a key.</summary>
    private readonly Dictionary<Key, ShareProposer> _active = [];
    private readonly Dictionary<Key, ShareProposer> _repairs = [];
    private TermAllocator _terms;
    private ReplicaState _state = ReplicaState.Initial;
    private long _lastChange;

    /// <summary>
    /// The share term that is being prepared, and the peers that have promised it, each with whether everything that it
    /// held since was examined.
    /// </summary>
    private (Request.PrepareShare Request, Dictionary<ShareNode, bool> Promises)? _preparing;

    public ShareNode(ShareWalk walk, NodeId id)
    {
        (_walk, Id) = (walk, id);
        _terms = new(id, () => Boot);
    }

    public NodeId Id { get; }

    public long Boot { get; private set; } = 1;

    public ShareTerm? Share { get; private set; }

    public long Epoch => _state.Epoch;

    public Quorum Quorum { get; } = Quorum.Of(NodeSet.First(3), 1);

    public ReplicaState State => _state;

    public ParkedTerms Parked { get; private set; } = new(100);

    private bool HasErasedCleared =>
        _rows.All(held => held.Value.Row.Entry is not { } entry || entry.Epoch == EpochOf(held.Key));

    public Ballot NewTerm() => _terms.NewTerm();

    public void Observe(Ballot ballot) => _terms.Observe(ballot);

    public Register? Read(Key key) => _rows.TryGetValue(key, out var held) ? held.Row : null;

    /// <summary>The state is on disk when the reply is given.</summary>
    public Reply Handle(Request request)
    {
        var key = (request as Request.OfKey)?.Key;
        var row = key is { } asked ? Read(asked) : null;
        var step = Acceptor.On(_state, row, request);
        if (step.State != _state) _lastChange++;
        if (key is { } changed && step.Row != row) Store(changed, (_state, row), (step.State, step.Row));
        _state = step.State;
        _walk.Note($"{Id} answers {request} with {step.Reply}");
        return step.Reply;
    }

    private void Store(Key key, (ReplicaState, Register?) before, (ReplicaState, Register? Row) after)
    {
        if (_rows.TryGetValue(key, out var held)) _changes.Remove(held.Change);
        _lastChange++;
        _rows.Remove(key);
        if (after.Row is { } row)
        {
            _rows[key] = (row, _lastChange);
            _changes[_lastChange] = key;
        }
        _walk.Chosen.Stored(Id, key, before, after);
    }

    /// <summary>By the key's proposer, or by a new one. The last one is then evicted, or lives on beside it.</summary>
    public void Propose(Key key, KeyCommand? change)
    {
        if (_active.TryGetValue(key, out var known) && !_walk.Dice.Chance(_walk.Eviction))
        {
            known.Submit(change);
            return;
        }
        if (_walk.Dice.Chance(0.8) && _active.Remove(key)) known!.Evict();
        new ShareProposer(_walk, this, key).Begin(change);
    }

    public void Add(ShareProposer begun)
    {
        _proposers.Add(begun);
        _active[begun.Key] = begun;
    }

    public void Tick()
    {
        foreach (var proposer in _proposers.Concat(_repairs.Values)) proposer.Tick();
    }

    /// <summary>Examines the next record of a peer, as PeerCatchUp does.</summary>
    public void CatchUp(ShareNode peer)
    {
        if (peer.Epoch > Epoch) Handle(new Request.InstallEpoch(peer.Epoch));
        var examined = _examined.GetValueOrDefault(peer.Id);
        var (change, key) = peer._changes.FirstOrDefault(record => record.Key > examined);
        if (change == 0)
        {
            if (_preparing?.Promises.ContainsKey(peer) == true) _preparing.Value.Promises[peer] = peer.HasErasedCleared;
            return;
        }
        if (peer.Read(key) is { Entry: { } entry } row && entry.Epoch == EpochOf(key) && row.Accepted > Held(key))
        {
            var reply = Handle(new Request.Accept(key, entry.Epoch, row.Accepted, entry));
            if (reply is Reply.Rejected rejected)
            {
                Observe(rejected.Promised);
                Repair(key);
                return;
            }
        }
        _examined[peer.Id] = change;
    }

    private void Repair(Key key)
    {
        if (!_repairs.TryGetValue(key, out var proposer))
            _repairs[key] = proposer = new(_walk, this, key);
        if (proposer.IsIdle) proposer.Submit(null);
    }

    private long EpochOf(Key key) => ClearEpochs.Of(key, Epoch);

    private Ballot Held(Key key) =>
        Read(key) is { Entry: { } entry } row && entry.Epoch == EpochOf(key) ? row.Accepted : Ballot.None;

    /// <summary>
    /// A tombstone once every replica was seen to hold exactly it; other rows without a value by this replica alone.
    /// </summary>
    public void Erase(Key key)
    {
        if (Read(key) is not { } row) return;
        var request = new Request.Erase(key, EpochOf(key), row.Accepted);
        if (row.Entry is not { } entry || entry.Epoch < EpochOf(key)) Handle(request);
        else if (entry.IsTombstone && _walk.Nodes.All(node => node.Held(key) == row.Accepted))
            foreach (var node in _walk.Nodes.Where(_ => !_walk.Dice.Chance(_walk.PartialErasing)))
                _walk.Send(node, request, _ => { });
        else if (entry.IsTombstone && _walk.Dice.Chance(0.05))
            Repair(key);
    }

    /// <summary>Prepares a share term if there is no valid one, and now and then even if there is.</summary>
    public void PrepareShare()
    {
        if (Share is { IsDoubted: false } share && share.IsValid(this) && !_walk.Dice.Chance(0.1)) return;
        if (_preparing is not null && _walk.Dice.Chance(0.8)) return;
        Observe(_rows.Values.Select(held => held.Row.Promised).Append(_state.Floor.Ballot).Max());
        var request = new Request.PrepareShare(Epoch, NewTerm(), _walk.Voters);
        var (boot, promises) = (Boot, new Dictionary<ShareNode, bool>());
        _preparing = (request, promises);
        foreach (var peer in _walk.Nodes.Where(node => node != this))
            _walk.Send(peer, request, reply =>
            {
                if (reply is Reply.Rejected rejected) Observe(rejected.Promised);
                if (reply is Reply.CurrentEpoch && boot == Boot) promises[peer] = false;
            });
    }

    /// <summary>Promises the term and uses it, once one peer has promised it and was caught up with.</summary>
    public void AdoptShare()
    {
        if (_preparing is not var (request, promises) || request.Epoch != Epoch) return;
        foreach (var (peer, isCopied) in promises)
        {
            if (!isCopied || peer.Epoch != Epoch || !peer.HasErasedCleared) continue;
            _preparing = null;
            if (Handle(request) is not Reply.CurrentEpoch) return;
            Share = new(request, Quorum.ConfigurationEpoch, peer.State.Floor.Revision);
            _walk.Note($"{Id} uses {request.Ballot}, which {peer.Id} has promised");
            return;
        }
    }

    /// <summary>The next life has the same disk.</summary>
    public void Crash()
    {
        _walk.Note($"{Id} crashes");
        Boot++;
        _terms = new(Id, () => Boot);
        _proposers.Clear();
        _active.Clear();
        Parked = new(100);
        _repairs.Clear();
        (Share, _preparing) = (null, null);
    }
}
