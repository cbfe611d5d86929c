using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// The silo of one life of a node. Its calls are late or lost, its activations end at any time, a key may have two of
/// them, and its view of the membership may be that of no other silo.
/// </summary>
internal sealed class ShellSilo : IKeyGrains
{
    private readonly ShellWorld _world;
    private readonly Process _process;
    private readonly ReplicaHost _host;
    private readonly Dictionary<(Key, bool), Activation> _active = [];

    /// <summary>Second activations have proposers of their own, which compete with those of the node.</summary>
    private readonly ProposerCache _duplicates;
    private NodeSet _hidden;

    public ShellSilo(ShellWorld world, Process process, ReplicaHost host)
    {
        (_world, _process, _host) = (world, process, host);
        _duplicates = new(
            host.Replicas, key => host.Services.ProposerFactory.Create(key, host.Replica), Limits.IdleProposerBytes);
        host.Proposers.Attach(this);
        if (world.Plan.ViewEvery > 0) ChangeView();
    }

    public NodeSet ActiveSilos => NodeSet.First(_world.NodeCount) - (_world.IsCalm ? Dead : _hidden);

    /// <summary>For scenarios: the silos that this one takes for dead.</summary>
    public NodeSet Dead { get; set; }

    public void Propose(ActiveKey activeKey, ProposerCall proposal) =>
        Call(activeKey.Key, grain => grain.Propose(proposal));

    public void Read(Key key, ActiveKey? activeKey, IGrainRead read) => Call(key, grain =>
    {
        _world.GrainReads++;
        grain.Read(read);
    });

    public void Activate(Key key) => Call(key, _ => { });

    private void Call(Key key, Action<ActiveKey> call)
    {
        var (dice, plan) = (_world.Dice, _world.Plan);
        if (_world.IsCalm || !dice.Chance(plan.GrainFails)) _process.Schedule(0, () => call(ActiveKeyOf(key)));
        else if (dice.Chance(0.5))
            _process.Schedule(dice.Around(plan.Timing.Operation / 3), () => call(ActiveKeyOf(key)));
    }

    private ActiveKey ActiveKeyOf(Key key)
    {
        var (dice, plan) = (_world.Dice, _world.Plan);
        var isSecond = dice.Chance(plan.Duplicate);
        if (!_active.TryGetValue((key, isSecond), out var grain) || !grain.IsActive)
            grain = _active[(key, isSecond)] = new(_process, isSecond ? _duplicates : _host.Proposers.Cache, key);
        if (plan.GiveUp > 0 && dice.Chance(plan.GiveUp)) _process.Schedule(dice.Around(plan.ThinkTime), grain.End);
        return grain.ActiveKey;
    }

    private void ChangeView()
    {
        var dice = _world.Dice;
        _hidden = NodeSet.First(_world.NodeCount).Where(_ => dice.Chance(0.2));
        if (_world.IsCalm || dice.Chance(0.9)) _host.Proposers.Attach(this);
        else _host.Proposers.Detach(this);
        _process.Schedule(1 + dice.Around(_world.Plan.ViewEvery), ChangeView);
    }

    private sealed class Activation : IKeyActivation
    {
        private readonly Process _process;
        private readonly ProposerCache _cache;

        public Activation(Process process, ProposerCache cache, Key key)
        {
            (_process, _cache) = (process, cache);
            ActiveKey = cache.Attach(key, this);
        }

        public ActiveKey ActiveKey { get; }

        public bool IsActive => ActiveKey.Grain == this;

        public void Evict() => _process.Schedule(0, End);

        public void End() => _cache.Detach(ActiveKey, this);
    }
}
