using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shares;

/// <summary>A proposer of a <see cref="ShareWalk"/>, which begins a new key as KeyProposer does.</summary>
internal sealed class ShareProposer
{
    private static readonly ProposerTiming Timing = new(RoundTimeout: 80, MinBackOff: 1, MaxBackOff: 40);
    private readonly ShareWalk _walk;
    private readonly ShareNode _node;
    private readonly long _boot;
    private readonly Proposer _proposer;
    private ShareClaim? _claim;

    public ShareProposer(ShareWalk walk, ShareNode node, Key key, bool isRepair = false)
    {
        (_walk, _node, _boot, Key) = (walk, node, node.Boot, key);
        _proposer = new(key, node, walk.Dice.Random, Timing);
        if (isRepair || node.Share?.TryClaim(key, node) is not { } claim) return;
        if (node.Read(key) is not null)
        {
            claim.Release();
            return;
        }
        _claim = claim;
        var revision = Math.Max(claim.Revision, node.FloorRevision);
        _proposer.Resume(claim.Term, Entry.Unwritten(claim.Epoch, revision), claim.ConfigurationEpoch);
    }

    public Key Key { get; }

    public bool IsIdle => _proposer.IsIdle;

    public void Submit(Change? change)
    {
        _proposer.Submit(new(change, _walk.Now + 400), _walk.Now);
        CarryOut();
    }

    public void Tick()
    {
        if (_proposer.WakeAt > _walk.Now) return;
        _proposer.Tick(_walk.Now);
        CarryOut();
    }

    private void CarryOut()
    {
        foreach (var effect in _proposer.TakeEffects())
            if (effect is Effect.Broadcast send) Broadcast(send);
            else if (effect is Effect.Complete { Result: WriteResult.Committed done, Proposal.Change: { } change })
                _walk.Acknowledged(Key, change, done.Revision);
    }

    private void Broadcast(Effect.Broadcast send)
    {
        if (send.Request is Request.Accept accept)
        {
            _walk.Chosen.Proposed(Key, accept.Ballot, Ballot.None, accept.Entry);
            if (_claim?.Term.Next() == accept.Ballot) _walk.Claims++;
        }
        var claim = _claim;
        foreach (var node in _walk.Nodes)
            _walk.Send(node, send.Request, reply =>
            {
                if (_node.Boot != _boot) return;
                if (reply is Reply.Rejected) claim?.InvalidateShare();
                SettleClaim(node, reply);
                _proposer.Receive(node.Id, send.Round, reply, _walk.Now);
                CarryOut();
            });
    }

    private void SettleClaim(ShareNode from, Reply reply)
    {
        if (from != _node || reply is not Reply.Acceptance) return;
        _claim?.Release();
        _claim = null;
    }
}
