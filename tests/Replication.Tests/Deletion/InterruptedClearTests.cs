using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Deletion;

/// <remarks>docs/internals/protocol/stranded.md, rule R166; and retries.md, rule R60.</remarks>
public sealed class InterruptedClearTests
{
    /// <summary>Milliseconds that may pass unmeasured on a busy machine. The wait lasts about a second.</summary>
    private const int Tolerance = 500;

    private static readonly Key K = Key.From("k");

    public enum Carrier
    {
        Change,
        Transaction,
        Push,
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(Carrier.Change), InlineData(Carrier.Transaction), InlineData(Carrier.Push)]
    public async Task The_wait_for_an_interrupted_clear_counts_in_the_age_of_a_retry(Carrier carrier)
    {
        await using var cluster = await HostCluster.FormedAsync("A");
        var a = cluster["A"];
        var retry = Change.Set(a.Ids.Next(), Bench.Text("v")) with
        {
            Fingerprint = 1,
            RepeatAge = TimeSpan.FromSeconds(1),
        };

        // The node opens the gate at its next check, once per second. So close the gate just after a check.
        var gate = a.Operations.Gate;
        gate.AwaitsClear = true;
        await Poll.UntilAsync("the gate has opened", () => !gate.AwaitsClear);
        gate.AwaitsClear = true;

        var arrival = Arrival.Now(a.Clock.Time);
        var sending = SendAsync(a.Store, carrier, retry, arrival);
        var onArrival = a.Services.RetryDates.WithSentAfter(retry, arrival).FirstSentAfter.Milliseconds;
        await sending.AsTask().Soon();

        var noted = a.Services.RetryLog.Last.FirstSentAfter(retry).Milliseconds;
        Assert.InRange(noted, Change.SentLongAgo.Milliseconds + 1, onArrival + Tolerance);
    }

    private static ValueTask<Outcome> SendAsync(NodeStore store, Carrier carrier, Change retry, Arrival arrival)
    {
        if (carrier == Carrier.Change) return store.ChangeAsync(K, retry, arrival, CancellationToken.None);
        var decision = new TransactionDecision([new(0, retry.Value)]);
        var plan = new TransactionPlan([K], new HashSet<int> { 0 }, (_, _) => new(decision));
        plan = carrier == Carrier.Push ? plan with { Requests = [(retry, arrival)] } : plan with { Identity = retry };
        return store.TransactAsync(plan, arrival, CancellationToken.None);
    }
}
