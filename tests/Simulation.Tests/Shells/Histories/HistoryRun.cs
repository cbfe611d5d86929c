using OrleansKv.Replication;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Clients change keys that keep histories, alone and in transactions, and read and purge these while nodes fail. The
/// first key keeps little, the second gets its policy during the trouble, and the third keeps everything.
/// </summary>
internal sealed class HistoryRun
{
    /// <summary>The theme in which the keys are also watched.</summary>
    public const string Watched = "watched";

    /// <summary>The theme in which they are watched while one disk is full.</summary>
    public const string Full = "full";

    private const int Clients = 8;
    private const int CallsPerClient = 20;

    private readonly TransactionScript _script;
    private readonly ShellWorld _world;
    private readonly HistoryJudge[] _keys;
    private readonly List<WatchEvent> _events = [];
    private int _busy = Clients + 1;

    private HistoryRun(TransactionScript script)
    {
        (_script, _world) = (script, script.World);
        _keys = [.. _world.Keys.Zip([3, 20, Limits.HistoryRevisions], (key, n) => new HistoryJudge(_world, key, n))];
    }

    private Dice Dice => _world.Dice;

    /// <returns>Null when every promise was kept.</returns>
    public static string? Check(int seed) => CheckTheme(seed, "");

    /// <inheritdoc cref="Check(int)"/>
    public static string? CheckTheme(int seed, string theme)
    {
        var dice = new Dice(seed);
        var plan = HistoryScenarios.Calm with
        {
            Seed = seed,
            HasGrains = seed % 3 != 0,
            Delay = dice.Pick(1, 4),
            SyncTime = dice.Pick(1, 8),
            Loss = dice.Pick(0, 0, 0.002),
            Duplicate = dice.Pick(0, 0.1),
            GrainFails = dice.Pick(0, 0.02),
            CrashEvery = dice.Pick(0, 500, 2000),
            PauseEvery = dice.Pick(0, 800),
            PartitionEvery = dice.Pick(300, 2000),
            ClockError = dice.Pick(0, 7_200_000),
            FullEvery = theme == Full ? 100 : 0,
        };
        return Play(plan, script => new HistoryRun(script).Run(theme is Watched or Full));
    }

    private void Run(bool isWatched)
    {
        foreach (var judge in new[] { _keys[0], _keys[2] })
        {
            _script.Keep(judge.Key.Text, judge.Count);
            judge.Covered();
        }
        if (isWatched) Watch(new("") { History = true });
        _script.Until("the watch is ready", () => !isWatched || _events.Count > 0);
        _world.IsCalm = false;
        new ShellNemesis(_world).Start();
        _world.After(Dice.Around(300), () => Cover(_keys[1]));
        for (var i = 0; i < Clients; i++) Next(CallsPerClient);
        Expect(true, _world.Loop.Run(200_000, () => _busy == 0), "the clients finish");
        _world.Calm($"all is calm");
        _script.Start([.. _world.Nodes.Where(node => node.Process is null)]);
        _script.Pass(2 * _world.Plan.Timing.Operation);
        foreach (var judge in _keys) judge.Reading()(_script.HistoryOf(judge.Key));
        // A resync says itself that changes may be missing.
        if (isWatched && !_events.Exists(one => one.Kind == WatchKind.Resync))
            foreach (var judge in _keys)
                judge.Watched(_events.FindAll(one => one.Key == judge.Key));
        foreach (var judge in _keys) judge.Judge();
        if (_keys.All(judge => judge.Judged == 0)) JudgeCalmWrites(_keys[2]);
        Expect(true, _keys.Any(judge => judge.Judged > 0), "a history was judged");
    }

    /// <summary>For the rare seed whose faults have let no key be written twice.</summary>
    private void JudgeCalmWrites(HistoryJudge judge)
    {
        for (var write = 0; write < 2; write++)
            Expect(true, _script.Do(_script.A, host => TransactAsync(host, judge)), "a healed cluster commits");
        judge.Reading()(_script.HistoryOf(judge.Key));
        judge.Judge();
    }

    private void Cover(HistoryJudge judge) => AtAnyNode(
        async host => await host.Store.Histories.EditPoliciesAsync(
            table => table.With(new(judge.Key.Text, judge.Count)), default) is Outcome.Committed,
        patience: 8000,
        isDone =>
        {
            if (isDone) judge.Covered();
            if (isDone) _busy--;
            else _world.After(50, () => Cover(judge));
        });

    private void Next(int left)
    {
        var judge = Dice.Pick(_keys);
        var call = Dice.Pick<Func<ReplicaHost, HistoryJudge, Task<bool>>>(
            ChangeAsync, ChangeAsync, ChangeAsync, TransactAsync, TransactAsync, ReadAsync, ReadAsync, PurgeAsync);
        if (left == 0) _busy--;
        else AtAnyNode(host => call(host, judge), 300, _ => _world.After(Dice.Around(10), () => Next(left - 1)));
    }

    /// <param name="then">Gets false if the node is down, or takes longer than the client waits.</param>
    private void AtAnyNode(Func<ReplicaHost, Task<bool>> call, long patience, Action<bool> then)
    {
        var (node, isOver) = (Dice.Pick([.. _world.Nodes]), false);
        _world.After(patience, () => End(false));
        node.Process?.Schedule(1, () => _ = ArriveAsync());

        async Task ArriveAsync()
        {
            try
            {
                var isDone = await call(node.Host!);
                _world.After(1, () => End(isDone));
            }
            catch (Exception e)
            {
                _world.Fail(new(null, $"a call threw {e}"));
            }
        }

        void End(bool isDone)
        {
            if (isOver) return;
            isOver = true;
            then(isDone);
        }
    }

    private async Task<bool> ChangeAsync(ReplicaHost host, HistoryJudge judge)
    {
        var (put, delete) = (_world.NewPut(), Change.Delete(_world.NewId()));
        var take = judge == _keys[2] ? delete : delete with { Kind = ChangeKind.GetAndDelete };
        var change = Dice.Pick(put, put, put, put, put.Lasting(600_000), put.Lasting(20), delete, take);
        judge.Sent(change);
        if (await host.Store.ChangeAsync(judge.Key, change, default) is not Outcome.Committed done) return false;
        judge.Acknowledged(done.Revision);
        return true;
    }

    /// <summary>Writes the same to two keys. Those that wait for each other form groups.</summary>
    private async Task<bool> TransactAsync(ReplicaHost host, HistoryJudge judge)
    {
        var (put, revision) = (_world.NewPut(), 0L);
        HistoryJudge[] written = [.. new[] { judge, _keys[2] }.Distinct()];
        foreach (var one in written) one.Sent(put);
        var plan = new TransactionPlan(
            [.. written.Select(one => one.Key)], Enumerable.Range(0, written.Length).ToHashSet(), (states, _) =>
            {
                revision = states[0].Revision + 1;
                return new(new TransactionDecision([.. states.Select((_, i) => new KeyUpdate(i, put.Value))]));
            })
        {
            Identity = new(put.Id, null, default),
        };
        if (await host.Store.TransactAsync(plan, host.Arrive(), default) is not Outcome.Committed) return false;
        judge.Acknowledged(revision);
        return true;
    }

    private static async Task<bool> ReadAsync(ReplicaHost host, HistoryJudge judge)
    {
        var shown = judge.Reading();
        if (await host.Store.Histories.ReadAsync(judge.Key, default) is not { } history) return false;
        shown(history);
        return true;
    }

    private async Task<bool> PurgeAsync(ReplicaHost host, HistoryJudge judge)
    {
        if (judge != _keys[0]) return await ReadAsync(host, judge);
        var purged = judge.Purging();
        if (await host.Store.Histories.PurgeAsync(judge.Key, default) is null) return false;
        purged();
        return true;
    }

    /// <summary>The client changes its node again and again, and loses the events that are on their way.</summary>
    private void Watch(WatchQuery query)
    {
        var stream = new WatchStream(_world, _events.Add);
        var staysAtFullNode = _world.IsCalm && _world.Plan.FullEvery > 0;
        stream.Open(staysAtFullNode ? _world.Nodes[^1] : Dice.Pick([.. _world.Nodes]), query);
        _world.After(_world.IsCalm ? 1200 : Dice.Around(300), () =>
        {
            stream.Leave();
            Watch(query with { Token = _events.LastOrDefault()?.Token });
        });
    }
}
