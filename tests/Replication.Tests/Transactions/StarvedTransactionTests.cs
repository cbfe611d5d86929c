using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Transactions;

/// <summary>The Redis port splits a large command only for contention, so a timeout must name its cause.</summary>
public sealed class StarvedTransactionTests
{
    [Theory]
    [InlineData(100, "slow"), InlineData(900, "contended")]
    public async Task A_timeout_is_blamed_on_conflicts_if_they_took_most_of_the_time(int inConflict, string reason)
    {
        const int Allowed = 1000;
        var bench = new Bench();
        var executions = 0;
        var queue = new TransactionQueue(bench.Clock, ExecuteAsync, () => new Outcome.NotApplied("contended"));
        var plan = new TransactionPlan([Key.From("k")], new HashSet<int>(), (_, _) => new(TransactionDecision.None));

        var result = await queue.RunAsync(new(plan, new(plan.Identity), new(bench.Clock.Now + Allowed))).Soon();
        Assert.Equal(new Outcome.NotApplied(reason), result);

        // The first execution is aborted, and the second runs out of time.
        Task ExecuteAsync(TransactionGroup group)
        {
            bench.Pass(++executions == 1 ? inConflict : Allowed);
            if (executions == 2) group.Members[0].SetResult(new Outcome.NotApplied("slow"));
            return Task.CompletedTask;
        }
    }
}
