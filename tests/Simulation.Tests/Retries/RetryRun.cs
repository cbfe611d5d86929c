using System.Globalization;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;
using static OrleansKv.Simulation.Retries.RetriedCall;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Retries;

/// <summary>
/// Impatient clients increment, transfer, push and take. They retry while their first attempts are still on the way,
/// and hang up. Meanwhile nodes fail, disks fill and the store is cleared. Nothing may be applied twice: the witness
/// sees that for ids, and the verdict for jobs and sums.
/// </summary>
internal sealed class RetryRun
{
    private const int Clients = 6;
    private const int CallsPerClient = 16;
    private const int Attempts = 6;

    /// <summary>Far more than a node allows for when it dates a repeat.</summary>
    private const long LongestDelay = 9000;

    private readonly TransactionScript _script;
    private readonly ShellWorld _world;
    private readonly List<(RetriedCall Call, List<string> Answers)> _calls = [];
    private int _finished;
    private long _lastArrival;

    private RetryRun(TransactionScript script) => (_script, _world) = (script, script.World);

    private Dice Dice => _world.Dice;

    /// <returns>Null when every promise was kept.</returns>
    public static string? Check(int seed) => Check(seed, []);

    /// <param name="answers">Receives those of all attempts of each call.</param>
    public static string? Check(int seed, List<List<string>> answers) =>
        Play(PlanOf(seed), script => answers.AddRange(new RetryRun(script).Run()));

    private static ShellPlan PlanOf(int seed)
    {
        var dice = new Dice(seed);
        return RetryScenarios.Calm with
        {
            Seed = seed,
            HasGrains = seed % 2 == 0,
            Clear = seed % 3 == 0 ? 0.02 : 0,
            Delay = dice.Pick(1, 4),
            SyncTime = dice.Pick(1, 4),
            Loss = dice.Pick(0, 0, 0.001),
            Duplicate = dice.Pick(0, 0, 0.1),
            GrainFails = dice.Pick(0, 0.02),
            CrashEvery = dice.Pick(0, 3000),
            PauseEvery = dice.Pick(800, 3000),
            PartitionEvery = dice.Pick(0, 3000),
            ClockError = dice.Pick(0, 7_200_000),
        };
    }

    private IEnumerable<List<string>> Run()
    {
        _world.IsCalm = false;
        new ShellNemesis(_world).Start();
        _world.Repeat(Dice.Pick(0, 2000), FillDisks);
        for (var i = 0; i < Clients; i++) Next(CallsPerClient);
        Expect(true, _world.Loop.Run(200_000, () => _finished == Clients), "the clients finish");
        _world.Calm($"all is calm");
        _script.Start([.. _world.Nodes.Where(node => node.Process is null)]);
        _script.Pass(Math.Max(0, _lastArrival - _world.Now) + (2 * _world.Plan.Timing.Operation));
        Judge();
        return _calls.Select(call => call.Answers);
    }

    private void FillDisks()
    {
        var full = _world.Nodes.Where(_ => Dice.Chance(0.8)).ToList();
        full.ForEach(node => node.Disk.Content.Room = DiskRoom.Full);
        _world.After(Dice.Between(1, 600), () => full.ForEach(node => node.Disk.Content.Room = DiskRoom.Ample));
    }

    private void Next(int left)
    {
        if (left == 0)
        {
            _finished++;
            return;
        }
        if (Dice.Chance(_world.Plan.Clear) && Dice.Pick([.. _world.Nodes]) is { Process: { } process } node)
            process.Schedule(0, () => _ = node.Host!.Store.ClearAsync(0, default).AsTask());
        var make = Dice.Pick<Func<string, RetriedCall>>(Increment, Increment, Increment, Transfer, Push, Take);
        var (call, answers, sent) = (make($"{make.Method.Name}-{_calls.Count}"), new List<string>(), _world.Now);
        _calls.Add((call, answers));
        Try(Attempts);
        if (_world.Plan.StepEvery > 0) RetryMuchLater(call, answers);

        void Try(int attempts) => Send(call, _world.Now - sent, answers, answer =>
        {
            if (IsDone(answer) || answer is Forgotten || attempts == 1) Next(left - 1);
            else Try(attempts - 1);
        });
    }

    /// <summary>By then the key has usually dropped the id, and the time has stepped.</summary>
    private void RetryMuchLater(RetriedCall call, List<string> answers)
    {
        var age = Dice.Between(1000, LongestDelay);
        _lastArrival = Math.Max(_lastArrival, _world.Now + age);
        _world.After(age, () => Send(call, age, answers, _ => { }));
    }

    /// <param name="then">Gets the answer, unless the client gives up first.</param>
    private void Send(RetriedCall call, long age, List<string> answers, Action<string> then)
    {
        var (node, isOver) = (Dice.Pick([.. _world.Nodes]), false);
        var delay = age == 0 && Dice.Chance(0.2) ? Dice.Between(1, Dice.Pick(500, LongestDelay)) : 1;
        _lastArrival = Math.Max(_lastArrival, _world.Now + delay);
        _world.After(Dice.Pick(10, 100, 600), () => End(Unknown));
        _world.After(delay, () => node.Process?.Schedule(0, () => _ = ArriveAsync()));

        async Task ArriveAsync()
        {
            var hangUp = new CancellationTokenSource();
            if (Dice.Chance(0.1)) node.Process!.Schedule(Dice.Around(10), hangUp.Cancel);
            try
            {
                var answer = await call.SendAsync(node.Host!, age, hangUp.Token);
                answers.Add(answer);
                _world.After(Dice.Around(5), () => End(answer));
            }
            catch (Exception e)
            {
                _world.Fail(new(null, $"{call.Name} threw {e}"));
            }
        }

        void End(string answer)
        {
            if (isOver) return;
            isOver = true;
            then(answer);
        }
    }

    private void Judge()
    {
        foreach (var (call, answers) in _calls)
            if (answers.Where(IsDone).Distinct().Count() > 1)
                throw new Violation(null, $"{call.Name} was answered with {string.Join("; ", answers)}");
        var positions = Enumerable.Range(1, _calls.Count).Select(at => Key.From(SequenceKeys.KeyAt(Queue.Text, at)));
        var stored = positions.SelectMany(key => _world.Witness.Accepted(key).Where(entry => !entry.IsTombstone)
            .DistinctBy(entry => entry.Revision).Select(entry => TextOf(entry.Value))).ToList();
        var taken = Done(nameof(Take)).Select(call => call.Answers.First(IsDone)).Where(job => job != "done").ToList();
        Expect(stored.Distinct().Count(), stored.Count, "the jobs that were stored");
        Expect(taken.Distinct().Count(), taken.Count, "the jobs that were taken");
        if (_world.Plan.Clear > 0) return;

        var moved = -Sum(Debit);
        Count(nameof(Transfer), moved);
        Count(nameof(Increment), Sum(Counter) - moved);
        Count(nameof(Push), stored.Count);
        var deleted = stored.Count - _script.Count(Queue)!.Value;
        Count(nameof(Take), deleted + Done(nameof(Take)).Count - taken.Count);

        long Sum(Key key) => long.Parse(_script.Get(key) ?? "0", CultureInfo.InvariantCulture);

        void Count(string kind, long applied)
        {
            if (applied < Done(kind).Count || applied > All(kind).Count)
                throw new Violation(null, $"{kind}: {applied} applied, {Done(kind).Count} of {All(kind).Count} done");
        }
    }

    private List<(RetriedCall Call, List<string> Answers)> All(string kind) =>
        _calls.FindAll(call => call.Call.Name.StartsWith(kind, StringComparison.Ordinal));

    private List<(RetriedCall Call, List<string> Answers)> Done(string kind) =>
        All(kind).FindAll(call => call.Answers.Exists(IsDone));

    /// <summary>The run while most clocks step, both ways. Once they are right, retries must be served again.</summary>
    public static class WithSteps
    {
        public static string? Check(int seed) => Play(PlanOf(seed) with { ClockError = 0, StepEvery = 1000 }, script =>
        {
            new RetryRun(script).Run();
            script.SetClocks(0);
            script.AwaitHealing();
            foreach (var call in new[] { Increment("late"), Transfer("late"), Push("late"), Take("late") })
                script.Succeed(script.B, call, age: 1000);
        });
    }
}
