using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Simulation.Aging;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Slowness;

/// <summary>
/// Demands that a slow node costs the clients of the others nothing, and that keys move only when that helps (rule
/// R157). All times are milliseconds, with the product's default timing.
/// </summary>
internal sealed class SlowNodeRun
{
    /// <summary>The time within which a slow node must have given up its keys.</summary>
    private const int NoticeTime = 5000;
    private const int FaultTime = 4000;

    /// <summary>More than any operation takes among healthy nodes, and less than one wait for a slow node.</summary>
    private const int MaxLatency = 100;

    /// <summary>Less than the time after which a node would take over the expiries of an owner.</summary>
    private const int MaxLateness = 1200;

    private static readonly Dictionary<string, Action<SlowNodeRun>> OtherThemes = new()
    {
        ["all-far"] = run => run.AllNodesAreFarApart(),
        ["pauses"] = run => run.ANodePausesNowAndThen(),
        ["one-slow-link"] = run => run.OneLinkIsSlow(),
        ["slow-with-keys"] = run => run.ANodeIsSlowOnlyWhileItOwnsKeys(),
        ["one-after-another"] = run => run.ANodeIsSlowWhileAnotherRecovers(),
        ["saturated"] = run => run.AllNodesAreSaturated(),
        ["swamped"] = run => run.AFloodSaturatesOneNode(),
        ["any-cut"] = run => run.RandomLinksAreCut(),
    };

    private readonly TransactionScript _script;
    private readonly ShellWorld _world;

    /// <summary>For each node, the sets of owners that it has had since the run began.</summary>
    private readonly Dictionary<ShellNode, List<NodeSet>> _owners;

    private SlowNodeRun(TransactionScript script)
    {
        _script = script;
        _world = script.World;
        script.Pass(2000 + _world.Dice.Between(0, 500));
        _owners = _world.Nodes.ToDictionary(node => node, _ => new List<NodeSet> { _world.Voters });
        RecordOwners();
    }

    public static IEnumerable<string> Themes => SlowFault.All.Keys.Concat(OtherThemes.Keys);

    /// <returns>Null when every promise was kept.</returns>
    public static string? CheckTheme(int seed, string theme)
    {
        var fault = SlowFault.All.GetValueOrDefault(theme);
        var plan = new ShellPlan(seed)
        {
            Voters = fault?.Voters ?? (theme is "any-cut" || seed % 3 == 0 ? 5 : 3),
            Keys = 8,
            HasGrains = seed % 2 == 1,
            RetriesHaveAges = true,
            Routed = 1,
            Duplicate = 0,
        };
        var play = fault is null ? OtherThemes[theme] : run => run.GoThrough(fault);
        return Play(plan, script => play(new(script)));
    }

    private void GoThrough(SlowFault fault)
    {
        var victims = _world.Nodes.OrderBy(_ => _world.Dice.Random.Next()).Take(fault.Victims).ToArray();
        var healthy = _world.Nodes.Except(victims).ToArray();
        var load = new SteadyLoad(_world, healthy) { Prefix = "load/" };
        load.Start(until: _world.Now + NoticeTime + FaultTime);
        using var end = new CancellationTokenSource();
        foreach (var victim in victims) fault.Begin(_world, victim, end.Token);
        _script.Pass(NoticeTime);

        load.MaxLatency = MaxLatency;
        for (var noticed = _world.Now; _world.Now < noticed + FaultTime;)
        {
            DemandService(_world.Dice.Pick(healthy));
            DemandExpiries(load, dueAfter: _world.LatestClock - (_world.Now - noticed));
        }
        load.MaxLatency = null;
        var named = fault.IsNamed ? NodeSet.Of(victims.Select(victim => victim.Id)) : default;
        foreach (var node in healthy) Expect(named, node.Host!.Replicas.Slow, $"the slow nodes at {node.Id}");

        end.Cancel();
        SlowFault.End(_world);
        var haveReturned = _world.Loop.Run(90_000, () => _owners.Values.All(sets => sets[^1] == _world.Voters));
        Expect(true, haveReturned, "all nodes own keys again");
        DemandMoves(healthy, atMost: 2 * fault.Victims);
        new Judge(_world.History).Demand(load.CreatedAt.Keys);
    }

    private void AllNodesAreFarApart()
    {
        foreach (var from in _world.Nodes)
            foreach (var to in _world.Nodes)
                _world.Network.SlowLinks[(from.Id, to.Id)] = new(Delay: _world.Dice.Between(40, 120));
        _script.Pass(3 * NoticeTime);
        DemandMoves(_world.Nodes, atMost: 0);
    }

    /// <summary>Single pauses, as for a garbage collection, are over before moving keys would help.</summary>
    private void ANodePausesNowAndThen()
    {
        foreach (var pause in new[] { 300, 900, 1400, 2500, 6000 })
        {
            _script.C.Process!.Pause(pause);
            _script.Pass(pause + NoticeTime + _world.Dice.Between(500, 1000));
        }
        DemandMoves(_world.Nodes, atMost: 0);
    }

    /// <summary>Both ends accuse each other, and all nodes must choose the same one of them.</summary>
    private void OneLinkIsSlow()
    {
        _world.Network.SlowLinks[(_script.A.Id, _script.C.Id)] = new(Delay: 300);
        _script.Pass(NoticeTime);
        foreach (var (node, sets) in _owners)
            Expect(_world.Voters - NodeSet.Of(_script.C.Id), sets[^1], $"the owners at {node.Id}");
        DemandService(_script.A);
    }

    private void ANodeIsSlowOnlyWhileItOwnsKeys()
    {
        for (var end = _world.Now + 150_000; _world.Now < end; _script.Pass(650))
            if (_owners[_script.A][^1].Contains(_script.C.Id))
                _script.C.Process!.Pause(600);
        DemandMoves([_script.A], atMost: 7); // it is away for 10, 20, 40 and then 80 s
    }

    private void ANodeIsSlowWhileAnotherRecovers()
    {
        using var end = new CancellationTokenSource();
        SlowFault.Throttle(_world, _script.C, pause: 600, end.Token);
        _script.Pass(NoticeTime);
        end.Cancel();
        _script.Pass(NoticeTime);
        SlowFault.Throttle(_world, _script.B, pause: 600, CancellationToken.None);
        _script.Pass(NoticeTime);
        DemandService(_script.A);
    }

    /// <summary>Load excuses a queue at one node, but not a delay at which that node is almost suspected.</summary>
    private void AllNodesAreSaturated()
    {
        foreach (var node in _world.Nodes) node.IsSaturated = true;
        DelayAnswersOf(_script.C, 300);
        _script.Pass(NoticeTime);
        DemandMoves(_world.Nodes, atMost: 0);

        DelayAnswersOf(_script.C, 900);
        _script.Pass(NoticeTime);
        Expect(NodeSet.Of(_script.C.Id), _script.A.Host!.Replicas.Slow, "the slow nodes at A");
    }

    /// <summary>The others have time to spare, but the flood would follow the keys.</summary>
    private void AFloodSaturatesOneNode()
    {
        var (flooded, end) = (_script.C, _world.Now + NoticeTime);
        flooded.IsSaturated = true;
        DelayAnswersOf(flooded, 300);
        flooded.Process!.Run(() =>
        {
            for (var caller = 0; caller < 250; caller++) _ = GetAsync(Key.From($"flood/{caller}"));
        });
        _script.Pass(NoticeTime);
        DemandMoves(_world.Nodes, atMost: 0);

        async Task GetAsync(Key key)
        {
            while (_world.Now < end) await flooded.Host!.Store.GetAsync(key, Consistency.Linearizable, default);
        }
    }

    private void DelayAnswersOf(ShellNode node, long delay)
    {
        foreach (var other in _world.Nodes) _world.Network.SlowLinks[(node.Id, other.Id)] = new(delay);
    }

    private void RandomLinksAreCut()
    {
        foreach (var one in _world.Nodes)
            foreach (var other in _world.Nodes)
                if (one.Id.Number < other.Id.Number && _world.Dice.Chance(0.45))
                    _world.Cut(one.Id, other.Id);
        _script.Pass(NoticeTime);
        foreach (var node in _world.Nodes)
            if (_world.Nodes.Count(other => !_world.IsCut(node.Id, other.Id)) > _world.Nodes.Count / 2)
                DemandService(node);
    }

    /// <summary>Puts and gets keys of all owners, lists them and runs a transaction, each within the bound.</summary>
    private void DemandService(ShellNode node)
    {
        foreach (var key in _world.Keys)
        {
            Demand("a put", async host =>
                await host.Store.ChangeAsync(key, _world.NewPut(), default) is Outcome.Committed);
            Demand("a get", async host =>
                await host.Store.GetAsync(key, Consistency.Linearizable, default) is ReadResult.Found);
        }
        var listedAt = _world.Now;
        Demand("a listing", async host =>
            (await host.Store.ListAsync(new(_script.X.Text, null, 1), default)).Keys.Count == 1);
        Expect(true, _world.Now - listedAt < _world.Plan.Timing.Hedge, "the listing needs no hedged request");
        var began = _world.Now;
        var result = _script.Transact(node, _ => Task.FromResult<int[]>([1, 2]))();
        DemandInTime("a transaction", result is Outcome.Committed, began);
        _script.Pass(300);

        void Demand(string what, Func<ReplicaHost, Task<bool>> call)
        {
            var calledAt = _world.Now;
            DemandInTime(what, _script.Do(node, call), calledAt);
        }

        void DemandInTime(string what, bool isServed, long calledAt)
        {
            var took = _world.Now - calledAt;
            if (!isServed || took > MaxLatency)
                throw new Violation(null, $"{what} at {node.Id} {(isServed ? "ends" : "fails")} after {took} ms");
        }
    }

    private void DemandExpiries(SteadyLoad load, long dueAfter)
    {
        foreach (var key in load.CreatedAt.Keys)
            if (_world.Witness.Latest(key) is { } entry && entry.ExpiresAt > dueAfter
                && entry.IsOverdue(_world.EarliestClock - MaxLateness))
                throw new Violation(key, $"{key} is not deleted {MaxLateness} ms after its expiry");
    }

    private void DemandMoves(IEnumerable<ShellNode> nodes, int atMost)
    {
        foreach (var node in nodes)
            if (_owners[node].Count - 1 > atMost)
                throw new Violation(null, $"the owners at {node.Id} were {string.Join(", then ", _owners[node])}");
    }

    private void RecordOwners()
    {
        foreach (var (node, sets) in _owners)
            if (node.Host!.Owners.Eligible is var eligible && eligible != sets[^1])
                sets.Add(eligible);
        _world.Loop.After(20, RecordOwners);
    }
}
