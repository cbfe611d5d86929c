using OrleansKv.Consensus;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>A node that has admitted more than it can finish refuses the rest, and says why.</summary>
public sealed class OverloadTests
{
    [Fact]
    public void A_backlog_of_transactions_begins_none_too_late_and_blames_no_conflict()
    {
        var plan = TransactionScript.Plan with
        {
            Timing = TransactionScript.Plan.Timing with { Operation = 1000, Round = 500 },
        };
        Assert.Null(TransactionScript.Play(plan, s =>
        {
            var results = s.Do(s.A, host => Task.WhenAll(Enumerable.Range(0, 300).Select(i =>
                host.Store.TransactAsync(Put(s, Key.From($"t{i}")), host.Arrive(), default).AsTask())));
            var failures = results.Where(result => result is not Outcome.Committed).ToList();
            // A third wave could begin only 0.2 s before the deadline.
            Assert.Equal(2 * SlotExecution.Slots, results.Length - failures.Count);
            Assert.All(failures, one => Assert.Equal(Cause.Overloaded, (one as Outcome.NotApplied)?.Cause));
        }));

        static TransactionPlan Put(TransactionScript s, Key key) =>
            new([key], new HashSet<int> { 0 }, async (_, _) =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(400), s.A.Host!.Clock.Time);
                return new([new(0, Attempt.ValueOf(1))], default);
            })
            {
                Identity = new(s.World.NewId(), null, default),
            };
    }

    [Fact]
    public void Reads_of_large_values_beyond_the_budget_are_refused_and_leave_it_empty() =>
        Assert.Null(TransactionScript.Play(TransactionScript.Plan, s =>
        {
            var put = Change.Set(s.World.NewId(), new(new byte[900_000], Value.Binary));
            s.Do(s.A, host => host.Store.ChangeAsync(s.X, put, default).AsTask());
            s.Pass(100);
            var gets = s.Do(s.A, host => Task.WhenAll(Enumerable.Range(0, 200).Select(_ =>
                host.Store.GetAsync(s.X, Consistency.Linearizable, default).AsTask())));
            Assert.Contains(gets, read => read is ReadResult.Found);
            Assert.Equal([ReadResult.Overloaded], gets.Where(read => read is not ReadResult.Found).Distinct());

            var both = new TransactionPlan([s.X, s.Y], new HashSet<int>(), (_, _) => new(TransactionDecision.None));
            var reads = s.Do(s.A, host => Task.WhenAll(Enumerable.Range(0, 200).Select(_ =>
                host.Store.TransactAsync(both, host.Arrive(), default).AsTask())));
            Assert.Contains(reads, read => read is Outcome.Committed);
            Assert.Contains(reads, read => read is Outcome.NotApplied { Cause: Cause.Overloaded });
            Assert.Equal(0, s.A.Host!.Services.LargeReads.Count);
        }));
}
