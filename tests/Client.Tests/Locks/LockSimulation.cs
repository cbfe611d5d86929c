using Xunit.Abstractions;

namespace OrleansKv.Client.Tests.Locks;

/// <summary>
/// Three processes take turns, while holders are stopped past their lease, requests and answers are late or lost, the
/// store is cleared, and all clocks jump. docs/locks.md, How to be safe.
/// </summary>
public sealed class LockSimulation(ITestOutputHelper output)
{
    private static readonly int Runs = Effort.Of(usually: 300, inLongRuns: 20_000);

    [Fact]
    public async Task No_two_processes_hold_the_lock_and_no_write_of_a_former_holder_is_accepted()
    {
        var (byToken, byRevision) = (0, 0);
        for (var seed = 0; seed < Runs; seed++)
        {
            var run = await RunAsync(seed, skew: 1);
            Assert.True(run.Violations.Count == 0, $"Seed {seed}: {string.Join("; ", run.Violations)}");
            (byToken, byRevision) = (byToken + run.RejectedByToken, byRevision + run.RejectedByRevision);
        }
        output.WriteLine($"{Runs} runs; rejected by token: {byToken}; by revision: {byRevision}");
        Assert.True(byToken > Runs / 2 && byRevision > Runs / 2, "Too few former holders tried to write.");
    }

    /// <summary>The negative control.</summary>
    [Fact]
    public async Task Clocks_that_jump_further_than_tolerated_give_two_holders_and_the_fences_still_hold()
    {
        var violations = new List<string>();
        for (var seed = 0; seed < 50; seed++) violations.AddRange((await RunAsync(seed, skew: 5)).Violations);
        Assert.Contains(violations, v => v.Contains("still holds", StringComparison.Ordinal));
        Assert.DoesNotContain(violations, v => v.Contains("accepted", StringComparison.Ordinal));
    }

    private static async Task<Run> RunAsync(int seed, double skew)
    {
        Run? run = null;
        await LockWorld.RunAsync(world => (run = new(world, skew)).AllAsync(), seed);
        return run!;
    }

    /// <param name="skew">The time of the store jumps within so many seconds.</param>
    private sealed class Run(LockWorld world, double skew)
    {
        private readonly List<(Participant Owner, LockLease Lease, CancellationToken Copy)> _leases = [];

        /// <summary>In the order in which the store granted the lock.</summary>
        private readonly List<long> _grants = [];
        private readonly Random _random = world.Random;
        private long _clearedUpTo;
        private long _fence;
        private int _lastWriter;
        private int _updates;

        public List<string> Violations { get; } = [];

        public int RejectedByToken { get; private set; }

        public int RejectedByRevision { get; private set; }

        public async Task AllAsync()
        {
            world.Committed += OnCommitted;
            Jump();
            var clears = _random.Next(4) == 0;
            if (clears) world.After(LockWorld.Seconds(_random.NextDouble() * 10), Clear);
            await Task.WhenAll(Enumerable.Range(0, 3).Select(i => TakeTurnsAsync(world.Join($"p{i}", 2 + i))));
            if (!clears && Counter(world.Read("counter")) != _updates) Violations.Add("a stale update was accepted");
        }

        private static int Counter(ReadResult read) =>
            read is ReadResult.Found found ? int.Parse(found.Value.Bytes.Span) : 0;

        private void Jump()
        {
            world.Skew = LockWorld.Seconds(_random.Next(2) * skew);
            world.After(LockWorld.Seconds(_random.NextDouble() * 3), Jump);
        }

        private void Clear()
        {
            world.Clear();
            _clearedUpTo = _grants.LastOrDefault();
        }

        private void OnCommitted(string key, WriteResult.Committed change, Participant sender)
        {
            if (key == "counter") _updates++;
            if (key != "locks/job/holder") return;
            if (change.Created) _grants.Add(change.Revision);
            foreach (var (owner, lease, copy) in _leases.Where(held => held.Lease.Token != _grants[^1]))
                Check(owner, lease, copy);
        }

        /// <summary>The store has given the lock to a later holder.</summary>
        private void Check(Participant owner, LockLease lease, CancellationToken copy)
        {
            if (lease.Token <= _clearedUpTo) return;
            if (!copy.IsCancellationRequested && !(owner.Clock.IsStopped && lease.Lost.IsCancellationRequested))
                Violations.Add($"at {world.Now}, {owner.Options.Value} still holds {lease.Token}");
        }

        private async Task TakeTurnsAsync(Participant process)
        {
            process.Network = _ => new(Delay(), Delay());
            for (var turn = 0; turn < 2;)
            {
                try
                {
                    await using var lease = await process.TryAcquireAsync(_random.Next(30));
                    if (lease is not null) await WorkAsync(process, lease, stops: turn++ == 0);
                    else await process.Clock.PassAsync(0.5);
                }
                catch (KeyValueException)
                {
                    // The network has lost the first request.
                }
            }
        }

        private double Delay() => _random.Next(50) switch
        {
            0 => Trip.Never,
            1 => _random.NextDouble() * 15,
            2 or 3 => _random.NextDouble() * 2,
            _ => _random.NextDouble() / 100,
        };

        /// <summary>Ignores <see cref="LockLease.Lost"/>, as a holder does that is stopped after its check.</summary>
        private async Task WorkAsync(Participant process, LockLease lease, bool stops)
        {
            _leases.Add((process, lease, lease.Lost));
            if (!_grants.Contains(lease.Token)) Violations.Add($"{lease.Token} was never granted");
            if (lease.Token != _grants[^1]) Check(process, lease, lease.Lost);
            var read = world.Read("counter");
            await process.Clock.PassAsync(_random.NextDouble() * 2);
            if (stops) process.Clock.Stop(process.Options.TimeToLive.TotalSeconds + 1 + (_random.NextDouble() * 8));
            await process.Clock.PassAsync(0.01);
            WriteElsewhere(lease.Token);
            var condition = read is ReadResult.Found found ? Condition.At(found.Revision) : Condition.Absent;
            var sum = Value.FromText($"{Counter(read) + 1}");
            if (world.Apply("counter", sum, new() { Condition = condition }, process) is WriteResult.ConditionFailed)
                RejectedByRevision++;
        }

        private void WriteElsewhere(long token)
        {
            if (token < _fence)
            {
                RejectedByToken++;
                return;
            }
            if (_grants.IndexOf(token) < _lastWriter) Violations.Add($"a write with {token} was accepted");
            (_fence, _lastWriter) = (token, _grants.IndexOf(token));
        }
    }
}
