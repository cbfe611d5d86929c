using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Aging;

/// <summary>
/// Demands progress while the load continues and a fault lasts. Other runs heal all faults and stop their clients
/// first, so they cannot see background work that starves. All times are milliseconds, and all but the grace period are
/// the product's defaults.
/// </summary>
internal sealed class LastingFaultRun
{
    /// <summary>How long the fault lasts.</summary>
    public const int FaultDuration = RecoveryTime + FaultTime;

    private const int Grace = 6000;

    /// <summary>
    /// The phases: random trouble, time to recover and to notice the fault, the fault, and the return.
    /// </summary>
    private const int TroubleTime = 2000;
    private const int RecoveryTime = 4000;
    private const int FaultTime = 16_000;
    private const int ReturnTime = 4000;

    private const int MaxLatency = 2000;

    /// <summary>The manual promises about two seconds, and a delete on slow disks takes a while itself.</summary>
    private const int MaxLateness = 3000;

    /// <summary>The age from which a tombstone counts as backlog, while all voters store tombstones.</summary>
    private const int BacklogAge = Grace + 5000;

    private readonly TransactionScript _script;
    private readonly ShellWorld _world;
    private readonly LastingFault _fault;
    private readonly ShellNode _victim;
    private readonly SteadyLoad _load;

    /// <summary>When each key was first seen to be deleted.</summary>
    private readonly Dictionary<Key, long> _deletedAt = [];

    private LastingFaultRun(TransactionScript script, LastingFault fault)
    {
        _script = script;
        _world = script.World;
        _fault = fault;
        _victim = _world.Dice.Pick([.. _world.Nodes]);
        _load = new(_world, [.. _world.Nodes.Where(node => node != _victim)]);
    }

    /// <param name="theme">One of <see cref="LastingFault.All"/>.</param>
    /// <returns>Null when every promise was kept.</returns>
    public static string? CheckTheme(int seed, string theme)
    {
        var dice = new Dice(unchecked(seed * 613));
        var plan = new ShellPlan(seed)
        {
            DemandsProgress = true,
            KeepsShareTerms = LastingFault.All[theme].KeepsShareTerms,
            Timing = new(Grace: Grace),
            Voters = dice.Pick(3, 3, 3, 5),
            HasGrains = dice.Chance(0.7),
            RetriesHaveAges = true,
            Routed = 1,
            Duplicate = 0,
            CrashEvery = dice.Pick(0, 1500),
            PartitionEvery = dice.Pick(0, 1500),
        };
        return TransactionScript.Play(plan, script => new LastingFaultRun(script, LastingFault.All[theme]).Run());
    }

    private void Run()
    {
        _load.Start(until: _world.Now + TroubleTime + RecoveryTime + FaultDuration + ReturnTime);
        MakeTrouble();
        _fault.Begin(_world, _victim);
        _script.Pass(RecoveryTime);
        DemandProgress();
        DemandCheapReturn();
        _world.Witness.JudgeTheRest();
        new Judge(_world.History).Demand(_load.CreatedAt.Keys);
    }

    /// <summary>Leaves the terms, promises and half-done writes that a cluster with a past has.</summary>
    private void MakeTrouble()
    {
        _world.IsCalm = false;
        new ShellNemesis(_world).Start();
        _script.Pass(TroubleTime);
        _world.Calm($"only the lasting fault follows");
        LastingFault.End(_world);
        _script.Pass(RecoveryTime);
    }

    private void DemandProgress()
    {
        var began = _world.Now;
        _load.MaxLatency = MaxLatency;
        Observe(FaultTime);
        _load.MaxLatency = null;

        if (_fault.AllowsErasing)
        {
            var old = DeletedBefore(_world.Now - BacklogAge).Where(key => _deletedAt[key] > began).ToList();
            DemandFew(old.Count(IsStored), old.Count, percent: 10, "old tombstones are left");
        }
        if (_fault.KeepsShareTerms)
        {
            var created = _load.CreatedAt.Where(key => key.Value > began).Select(key => key.Key).ToList();

            // Without silos, the node that receives a second put takes the key over, which costs a prepare (rule R110).
            if (!_world.Plan.HasGrains) created.RemoveAll(_load.Rewritten.Contains);
            DemandFew(PreparesOf(created, began), created.Count, percent: 10, "prepares were needed for new keys");
        }
    }

    /// <summary>The node catches up, and the tombstones are erased, nearly without proposals.</summary>
    private void DemandCheapReturn()
    {
        var returned = _world.Now;
        var settings = _load.Settings.Where(key => _load.CreatedAt[key] < returned - MaxLatency).ToList();
        var deleted = DeletedBefore(returned - RecoveryTime).ToList();
        LastingFault.End(_world);
        for (var end = returned + (10 * Grace); deleted.Exists(IsStored) || !settings.TrueForAll(IsEverywhere);)
        {
            if (_world.Now > end) throw new Violation(null, "catch-up or erasing does not end after the fault");
            Observe(1000);
        }
        List<Key> untouched = [.. settings, .. deleted];
        DemandFew(PreparesOf(untouched, returned), untouched.Count, percent: 1, "prepares followed the fault");
    }

    /// <summary>Lets time pass, demands that keys expire on time, and notes when they are deleted.</summary>
    private void Observe(long time)
    {
        for (var end = _world.Now + time; _world.Now < end; _script.Pass(250))
        {
            foreach (var key in _load.CreatedAt.Keys)
            {
                var entry = _world.Witness.Latest(key);
                if (entry is { IsTombstone: true }) _deletedAt.TryAdd(key, _world.Now);
                else _deletedAt.Remove(key);
                if (entry?.IsOverdue(_world.EarliestClock - MaxLateness) is true)
                    throw new Violation(key, $"{key} is not deleted {MaxLateness} ms after its expiry");
            }
        }
    }

    private IEnumerable<Key> DeletedBefore(long time) =>
        _deletedAt.Where(deleted => deleted.Value < time).Select(deleted => deleted.Key);

    private bool IsStored(Key key) => _world.Nodes.Any(node => node.Disk.Content.Read(key) is not null);

    private bool IsEverywhere(Key key) => _world.Nodes.Select(node => node.Disk.Shows(key)).Distinct().Count() == 1;

    private int PreparesOf(List<Key> keys, long since)
    {
        var counted = keys.ToHashSet();
        return _world.Witness.Prepares.Count(prepare => prepare.Value >= since && counted.Contains(prepare.Key.Key));
    }

    private static void DemandFew(int count, int keys, int percent, string what)
    {
        if (keys == 0 || 100 * count > percent * keys) throw new Violation(null, $"{count} {what}, of {keys} keys");
    }
}
