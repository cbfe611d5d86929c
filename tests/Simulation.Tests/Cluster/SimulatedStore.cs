using OrleansKv.Consensus;
using OrleansKv.Replication.Keys;

namespace OrleansKv.Simulation;

/// <summary>What a node does for a client: finds a proposer for a change, reads by quorum, clears.</summary>
/// <remarks>
/// Its own clock alone decides about expiry, because linearizability must not rest on clocks. Whole hosts are simulated
/// with the rules for clocks (R46 to R48).
/// </remarks>
internal sealed class SimulatedStore(World world, Life life)
{
    public void Change(Key key, Change change, long deadline, Action<Outcome> done)
    {
        var timed = new ChangeAttempt(change) { ProposedAt = new(life.WallClock) };
        Propose(key, timed, deadline, (result, entry) =>
        {
            if (result is Outcome.Overdue or Outcome.ConditionFailed
                && entry?.IsOverdue(timed.ProposedAt.Milliseconds) is true)
                Expire(key, entry, deadline, _ => Change(key, change, deadline, done));
            else if (result is Outcome.Overdue) Change(key, change, deadline, done);
            else done(result);
        });
    }

    public void Clear(long deadline, Action<Outcome> done)
    {
        if (life.Voters.HasVote) new ClearRun(world, life, deadline, done).Ask();
        else done(new Outcome.NotApplied("This node has no vote."));
    }

    public void Get(Key key, long deadline, Action<ReadResult> done)
    {
        new QuorumRead(world, life, key, tally =>
        {
            if (tally.Verdict == ReadVerdict.Chosen) Show(key, tally.Entry, deadline, done);
            else Propose(key, null, deadline, Identity);
        }).Start(ClearEpochs.Of(key, life.Epoch));

        void Identity(Outcome result, Entry? entry)
        {
            if (result is Outcome.Committed) Show(key, entry, deadline, done);
            else done(new ReadResult.Unavailable($"{result}"));
        }
    }

    /// <summary>
    /// An overdue value is deleted at its revision before it is answered as absent.
    /// </summary>
    private void Show(Key key, Entry? entry, long deadline, Action<ReadResult> done)
    {
        if (entry is null || !entry.IsOverdue(life.WallClock)) done(KeyOperations.ResultOf(entry));
        else Expire(key, entry, deadline, done);
    }

    private void Expire(Key key, Entry entry, long deadline, Action<ReadResult> done)
    {
        // The delete carries no time, so it finds the value.
        var change = OrleansKv.Change.Delete(world.NewId(), entry.Revision);
        Propose(key, change, deadline, (result, _) =>
        {
            if (result is Outcome.Committed) done(new ReadResult.Absent());
            else if (result is Outcome.ConditionFailed && world.Now < deadline) Get(key, deadline, done);
            else done(new ReadResult.Unavailable("Too late."));
        });
    }

    /// <summary>The key's grain, a second activation of it, or a proposer for this one request.</summary>
    private void Propose(Key key, KeyCommand? change, long deadline, Action<Outcome, Entry?> done)
    {
        var owner = world.OwnerOf(key);
        var second = world.Dice.Chance(world.Plan.Duplicate);
        // A node without a vote is suspected: its peers open no stream to it.
        if (owner.Life is not { Voters.HasVote: true } || world.Dice.Chance(world.Plan.Fallback))
            life.NewProposer(key).Submit(change, deadline, done);
        else if (owner == life.Node || world.Dice.Chance(world.Plan.Duplicate))
            life.Activation(key, second ? 1 : 0).Submit(change, deadline, done);
        else Forward(owner.Id, key, change, deadline, done);
    }

    /// <summary>
    /// A call to a grain arrives at most once; what was sent is not carried out by another node as well.
    /// </summary>
    private void Forward(
        NodeId owner, Key key, KeyCommand? change, long deadline, Action<Outcome, Entry?> done)
    {
        var (isThere, isBack) = (false, false);
        world.Network.Send(life.Node.Id, owner, there =>
        {
            if (isThere) return;
            isThere = true;
            // The deadline travels as a time on the owner's wall clock, by what was known of that clock.
            var due = deadline + there.Node.KnownClockError - there.Node.ClockError;
            there.Activation(key, 0).Submit(change, due, (result, entry) =>
                world.Network.Send(owner, life.Node.Id, now =>
                {
                    if (now != life || isBack) return;
                    isBack = true;
                    done(result, entry);
                }));
        });
    }
}

/// <summary>
/// One quorum read: all replicas together, or its own first so that others need not send what it has.
/// </summary>
internal sealed class QuorumRead(World world, Life life, Key key, Action<ReadTally> done)
{
    private const int Epochs = 3;
    private ReadTally _tally = new(world.Plan.Quorum);
    private bool _isOver;
    private int _attempts;

    public void Start(long epoch)
    {
        _attempts++;
        var tally = _tally = new(world.Plan.Quorum);
        life.Post(world.Plan.RoundTimeout, () => End(tally));
        if (world.Dice.Chance(0.5))
        {
            foreach (var node in world.Nodes) Ask(node.Id, epoch, tally);
            return;
        }
        life.Call(life.Node.Id, new Request.Read(key, epoch, Ballot.None), reply =>
        {
            Add(life.Node.Id, reply, tally);
            foreach (var node in world.Nodes)
                if (node != life.Node)
                    Ask(node.Id, epoch, tally);
        });
    }

    private void Ask(NodeId node, long epoch, ReadTally tally) =>
        life.Call(node, new Request.Read(key, epoch, tally.Known), reply => Add(node, reply, tally));

    private void Add(NodeId from, Reply reply, ReadTally tally)
    {
        if (_isOver || tally != _tally) return;
        tally.Add(from, reply);
        if (tally.Verdict == ReadVerdict.Chosen) End(tally);
        else if (tally.StaleEpoch > 0 && _attempts < Epochs) Start(tally.StaleEpoch);
        else if (tally.Verdict == ReadVerdict.Undecided) End(tally);
    }

    private void End(ReadTally tally)
    {
        if (_isOver || tally != _tally) return;
        _isOver = true;
        done(tally);
    }
}

/// <summary>One clear: the highest epoch at a majority, then the next one at a majority.</summary>
internal sealed class ClearRun(World world, Life life, long deadline, Action<Outcome> done)
{
    private int _round;
    private long _highest;
    private bool _isSent;

    public void Ask()
    {
        _highest = 0;
        Round(new Request.AskEpoch(), () => Install(_highest + 1), Ask);
    }

    /// <summary>
    /// Repeated with the same number: a clear that took effect must not wipe what came after it.
    /// </summary>
    private void Install(long epoch)
    {
        _isSent = true;
        var committed = new Outcome.Committed(0, false);
        Round(new Request.InstallEpoch(epoch), () => done(committed), () => Install(epoch));
    }

    private void Round(Request request, Action won, Action again)
    {
        var round = ++_round;
        var tally = new Tally(world.Plan.Quorum);
        foreach (var node in world.Nodes)
            life.Call(node.Id, request, reply =>
            {
                if (round != _round || !tally.Add(node.Id, IsYes(request, reply)) || !tally.IsWon) return;
                _round++;
                won();
            });
        life.Post(world.Plan.RoundTimeout, () =>
        {
            if (round != _round) return;
            _round++; // an answer that comes after this must start nothing
            if (world.Now < deadline) again();
            else if (_isSent) done(new Outcome.Unknown("No majority."));
            else done(new Outcome.NotApplied("No majority."));
        });
    }

    private bool IsYes(Request request, Reply reply)
    {
        if (reply is Reply.CurrentEpoch at) _highest = Math.Max(_highest, at.Epoch);
        return reply is Reply.CurrentEpoch || (request is Request.InstallEpoch && reply is Reply.StaleEpoch);
    }
}
