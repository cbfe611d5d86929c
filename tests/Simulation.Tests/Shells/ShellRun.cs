using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// One seed from start to verdict: trouble, then a healed majority that must serve, then all, who must agree.
/// </summary>
internal sealed class ShellRun : ISimulation
{
    private const long Horizon = 60_000;
    private const long HealTime = 30_000;

    /// <summary>By then a node that reached a majority once reaches it again.</summary>
    private const long ServeTime = 8_000;
    private readonly ShellWorld _world;
    private readonly ShellRequests _ask;
    private readonly Judge _judge;

    public ShellRun(ShellPlan plan, Trace? trace = null)
    {
        _world = new(plan, trace);
        _ask = new(_world);
        _judge = new(_world.History);
    }

    public ShellWorld World => _world;

    public History History => _world.History;

    public Judge Judge => _judge;

    private IEnumerable<Key> AllKeys => _world.Keys.Concat(_world.Stranding.Keys);

    /// <returns>Null when every promise was kept, else what a reader needs to see why not.</returns>
    public static string? Check(int seed) => Check(ShellPlan.FromSeed(seed));

    /// <inheritdoc cref="Check(int)"/>
    public static string? CheckTheme(int seed, string theme) => Check(ShellPlan.FromSeed(seed, theme));

    public static string? Check(ShellPlan plan) =>
        ISimulation.Explain(plan.Seed, plan, trace => new ShellRun(plan, trace));

    public Violation? Run()
    {
        using var processor = new Processor();
        _world.Loop.Processor = processor;
        try
        {
            Trouble();
            _world.Copier.End();
            EndChanges();
            if (_world.Plan.TransactionClients > 0) return JudgeTransactions();
            // A later write of a key hides what was not delivered, so sometimes there is none.
            if (_world.Plan.Watchers > 0 || _world.Dice.Chance(0.5)) Calm();
            HealMajority();
            HealAll();
            _world.Backups.TakeLast();
            _world.Witness.JudgeTheRest();
            return _judge.Check(AllKeys);
        }
        catch (Violation violation)
        {
            return violation;
        }
        catch (Exception broken) when (broken is not OutOfMemoryException)
        {
            return new(null, $"it ended in {broken}");
        }
        finally
        {
            foreach (var node in _world.Nodes.Concat(_world.Copies)) node.Process?.Kill();
        }
    }

    private void Trouble()
    {
        foreach (var node in _world.Nodes)
            _world.Loop.After(_world.Dice.Between(0, 50), () =>
            {
                if (node.Process is null) node.Start();
            });
        var clients = Enumerable.Range(1, _world.Plan.Clients)
            .Select(i => new ShellClient(_world, i))
            .ToList();
        var quiet = _world.Plan.TroubleAtOnce ? 0 : HealTime;
        _world.Loop.Run(quiet, () => _world.Nodes.All(n => n.Host is { IsReady: true }));
        if (_world.Plan.HasDeadNode) _world.Nodes[^1].Crash();
        foreach (var client in clients) client.Start();
        _world.Transactions.Start();
        new ShellNemesis(_world).Start();
        _world.Changer.Start();
        _world.Shrinker.Start();
        _world.Copier.Start();
        _world.Mistaken.Start();
        if (_world.Plan.Verifies) _world.Verifier.Start();
        _world.Watchers.Start();
        _world.Backups.Start();
        _world.Snapshots.Start();
        _world.Stranding.Start();
        _world.Loop.Run(
            Horizon, () => clients.TrueForAll(c => c.IsDone) && _world.Transactions.IsDone && _world.Stranding.IsDone);
    }

    private Violation? JudgeTransactions()
    {
        Calm();
        _world.Transactions.Finish();
        ReadAll(_world.Stranding.Keys);
        _world.Backups.TakeLast();
        _world.Snapshots.TakeLast();
        return _world.Transactions.Verdict(_judge) ?? _judge.Check(_world.Stranding.Keys);
    }

    private void Calm()
    {
        _world.Calm($"all is calm");
        foreach (var node in _world.Nodes) StartOrCrash(node, isChosen: true);
        ExpectAgreement("after the trouble");
        _world.Watchers.Demand("after the trouble");
        _world.Nodes[^1].Disk.Content.Room = DiskRoom.Ample;
    }

    /// <summary>What the operator has begun must come to an end once all nodes are up.</summary>
    private void EndChanges()
    {
        if (_world.Plan is { Replacements: 0, Changes: 0 }) return;
        _world.Calm($"the operator ends its work");
        KeepUp();
        if (!_world.Loop.Run(HealTime, () => IsIdle))
            throw new Violation(null, "a change of the voters does not end");
    }

    private bool IsIdle => _world.Plan switch
    {
        { MixesUpFolders: true } => _world.Mistaken.IsDone,
        { Shrinks: true } => _world.Shrinker.IsDone,
        { Changes: > 0 } => _world.Changer.IsIdle,
        _ => _world.Operator.IsIdle,
    };

    /// <summary>Keeps the nodes running, including one that was about to end when the trouble did.</summary>
    private void KeepUp()
    {
        foreach (var node in _world.Nodes) StartOrCrash(node, isChosen: true);
        if (!IsIdle) _world.Loop.After(_world.Plan.RestartAfter, KeepUp);
    }

    /// <summary>Just enough replicas to serve, whichever they are: nothing may need the others.</summary>
    private void HealMajority()
    {
        _world.Calm($"a majority heals");
        // A cluster that is not formed yet needs all of them.
        var count = _world.Witness.Cluster is null ? _world.Plan.Voters : (_world.Voters.Count / 2) + 1;
        var chosen = _world.Nodes.Where(n => n.IsVoter).OrderBy(_ => _world.Dice.Random.Next()).Take(count);
        var up = chosen.ToList();
        foreach (var node in _world.Nodes) StartOrCrash(node, up.Contains(node));
        if (!_world.Loop.Run(HealTime, () => _world.Witness.Cluster is not null))
            throw new Violation(null, "a healed set of nodes forms no cluster");
        Serve();
    }

    private static void StartOrCrash(ShellNode node, bool isChosen)
    {
        node.Process?.Resume();
        if (node.Process is null && isChosen) node.Start();
        else if (node.Process is not null && !isChosen) node.Crash();
    }

    private void HealAll()
    {
        _world.Note(null, $"all heal");
        foreach (var node in _world.Nodes.Concat(_world.Copies))
            if (node.Process is null)
                node.Start();
        ExpectAgreement("by late delivery alone");
        DemandExpiry();
        Serve();
        ExpectAgreement("at the end");
        _world.Watchers.Demand("at the end");
        if (_world.Plan.Verifies && !_world.Loop.Run(Horizon, () => _world.Verifier.IsDone))
            throw new Violation(null, "an altered entry is not repaired");
        DemandNoVote();
    }

    /// <summary>What has expired is deleted, even if a clock is slow and no client asks.</summary>
    private void DemandExpiry()
    {
        if (_world.Plan.MostClocksAreWrong || _world.Loop.Run(HealTime, () => !AllKeys.Any(IsOverdue))) return;
        throw new Violation(AllKeys.First(IsOverdue), "an expired key is not deleted");
    }

    private bool IsOverdue(Key key) => _world.Nodes.Any(n =>
        n.IsVoter && n.Disk.Content.Read(key)?.Entry is { } entry
        && entry.Epoch == n.Disk.Content.State.Epoch && entry.IsOverdue(ExpiryTime()));

    /// <summary>
    /// The time that a majority of the clocks has passed. The clock of a node without a vote does not count, so only
    /// then can one slow clock delay expiries (rule R46).
    /// </summary>
    private long ExpiryTime()
    {
        var error = _world.Nodes.Where(node => node.IsVoter).Select(node => node.ClockError).OrderDescending()
            .ElementAtOrDefault(_world.Voters.Count / 2);
        return _world.EarliestClock + Math.Min(0, error + ShellPlan.ClockSkew);
    }

    /// <summary>A disk that went backward is told so by all others, and says so.</summary>
    private void DemandNoVote()
    {
        var old = _world.Nodes.Concat(_world.Copies).Where(n => n.Disk.WentBackward).ToList();
        if (!_world.Loop.Run(HealTime, () => old.TrueForAll(n => n.Host is { NoVoteReason: not null })))
            throw new Violation(null, "a node does not learn that its disk went backward");
    }

    /// <summary>Without a word from a client all voters with room come to hold the same.</summary>
    private void ExpectAgreement(string when)
    {
        if (_world.Loop.Run(HealTime, () => AllKeys.All(Agree))) return;
        var key = AllKeys.First(k => !Agree(k));
        var shown = _world.Nodes.Where(n => n.IsVoter).Select(n => $"{n.Id} {n.Disk.Shows(key)}");
        InnerChecks.Fail(key, $"the replicas do not agree {when}: {string.Join("; ", shown)}");
    }

    private bool Agree(Key key) => _world.Nodes.Where(n => n.IsVoter && n.Disk.Content.Room == DiskRoom.Ample)
        .Select(n => n.Disk.Shows(key)).Distinct().Count() == 1;

    /// <summary>A put and a get of every key at every voter that is up must succeed now.</summary>
    private void Serve()
    {
        var up = _world.Nodes.Where(n => n.Process is not null && n.IsVoter).ToList();
        if (!_world.Loop.Run(HealTime, () => up.TrueForAll(n => n.Host is { IsReady: true })))
            throw new Violation(null, "a healed cluster is not ready");
        ReadAll(AllKeys); // before the puts, which would hide a value that was lost
        foreach (var node in up)
            foreach (var key in _world.Keys)
            {
                Demand(key, done => _ask.Change(node, key, _world.NewPut(), r => done(r is Outcome.Committed)));
                Demand(key, done => _ask.Get(node, key, r => done(r is not ReadResult.Unavailable)));
            }
    }

    private void ReadAll(IEnumerable<Key> keys)
    {
        var up = _world.Nodes.Where(n => n.Process is not null && n.IsVoter).ToArray();
        foreach (var key in keys)
            Demand(key, done => _ask.Get(_world.Dice.Pick(up), key, r => done(r is not ReadResult.Unavailable)));
    }

    /// <summary>
    /// Not always immediately: a stream that broke unnoticed is given up only after silence, a proposer that slept
    /// through more changes than an entry remembers cannot tell what became of its next one, and two
    /// proposers can get in each other's way for a while.
    /// </summary>
    private void Demand(Key key, Action<Action<bool>> ask)
    {
        for (var end = _world.Loop.Now + ServeTime; _world.Loop.Now < end;)
        {
            bool? isServed = null;
            ask(how => isServed = how);
            _world.Loop.Run(HealTime, () => isServed is not null);
            if (isServed is true) return;
        }
        throw new Violation(key, "a healed cluster does not serve");
    }
}
