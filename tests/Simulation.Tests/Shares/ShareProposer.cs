using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shares;

/// <summary>A proposer of a <see cref="ShareWalk"/>, which finds its first term as InitialTerm does.</summary>
internal sealed class ShareProposer(ShareWalk walk, ShareNode node, Key key)
{
    private static readonly ProposerTiming Timing = new(RoundTimeout: 80, MinBackOff: 1, MaxBackOff: 40);
    private readonly long _boot = node.Boot;
    private readonly Proposer _proposer = new(key, node, walk.Dice.Random, Timing, walk.Remembered);

    public Key Key => key;

    public bool IsIdle => _proposer.IsIdle;

    /// <summary>Other steps of the walk may come between the claim and the read of the row.</summary>
    public void Begin(KeyCommand? change)
    {
        var claim = node.Share?.TryClaim(key, node);
        walk.Later(() => Begin(change, claim, node.Read(key)));
    }

    public void Submit(KeyCommand? change)
    {
        _proposer.Submit(new(change, walk.Now + 400), walk.Now);
        CarryOut();
    }

    public void Evict() => node.Parked.Add(_proposer.Park());

    public void Tick()
    {
        if (_proposer.WakeAt > walk.Now) return;
        _proposer.Tick(walk.Now);
        CarryOut();
    }

    private void Begin(KeyCommand? change, ShareClaim? claim, Register? row)
    {
        if (node.Boot != _boot) return;
        var configuration = node.Quorum.ConfigurationEpoch;
        if (claim?.PromiseOf(row, node.State) is { } own)
        {
            _proposer.Adopt(claim, own);
            walk.Claimed(own.Entry);
        }
        else
        {
            claim?.GiveUp();
            if (node.Parked.TryTake(row, node.Id, configuration) is var (last, chosen))
                _proposer.Resume(last, chosen, configuration);
        }
        node.Add(this);
        Submit(change);
    }

    private void CarryOut()
    {
        foreach (var effect in _proposer.TakeEffects())
            if (effect is Effect.Broadcast send) Broadcast(send);
            else if (effect is Effect.Complete { Result: Outcome.Committed done, Proposal.Change: { } change })
                walk.Acknowledged(key, change, done.Revision);
    }

    private void Broadcast(Effect.Broadcast send)
    {
        if (send.Request is Request.Accept accept) walk.Chosen.Proposed(key, accept.Ballot, Ballot.None, accept.Entry);
        foreach (var to in walk.Nodes)
            walk.Send(to, send.Request, reply =>
            {
                if (node.Boot != _boot) return;
                _proposer.Receive(to.Id, send.Round, reply, walk.Now);
                CarryOut();
            });
    }
}
