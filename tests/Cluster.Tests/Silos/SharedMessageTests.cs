using System.Collections.Concurrent;
using System.Diagnostics;
using OrleansKv.Client;
using OrleansKv.Client.Retrying;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Engine;
using OrleansKv.Grains;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>Changes that share an Orleans message, from the client's attempts to real silos.</summary>
/// <remarks>docs/internals/orleans.md, Shared messages.</remarks>
[Collection(SiloCollection.Name)]
public sealed class SharedMessageTests(SiloCluster cluster) : SiloTest(cluster)
{
    private static readonly ActivitySource Source = new(nameof(SharedMessageTests));

    [Fact]
    public async Task Each_change_has_its_own_id_and_deadline_and_error()
    {
        var (counter, late, other) = (Cluster.NewKey(), Cluster.NewKey(), Cluster.NewKey());
        var once = Increment();
        var ends = await ShareAsync(attempts =>
        [
            ChangeAsync(attempts, counter, once), ChangeAsync(attempts, counter, once),
            ChangeAsync(attempts, counter, Increment()), ChangeAsync(attempts, late, Increment(deadline: 1)),
            ChangeAsync(attempts, other, new KeyChange()),
        ]);

        foreach (var end in ends[..3]) Assert.IsType<WriteResult.Committed>(await ResultAsync(end));
        Assert.IsType<WriteResult.NotApplied>(await ResultAsync(ends[3]));
        var invalid = await Assert.ThrowsAsync<RequestRefusedException>(ends[4].Soon);
        Assert.Contains("no id", invalid.Detail, StringComparison.Ordinal);
        Assert.Equal("2", await Cluster.Store.Client.GetStringAsync(counter));
        Assert.Null(await Cluster.Store.Client.GetStringAsync(late));
    }

    [Fact]
    public async Task A_change_that_hangs_does_not_delay_the_others()
    {
        var (slow, fast) = (Cluster.NewKey(), Cluster.NewKey());
        var held = Cluster.Store.HoldNextWrite(slow);
        var ends = await ShareAsync(attempts => [ChangeAsync(attempts, slow), ChangeAsync(attempts, fast)]);

        Assert.IsType<WriteResult.Committed>(await ResultAsync(ends[1]));
        Assert.False(ends[0].IsCompleted);
        await held.ReleaseAsync();
        Assert.IsType<WriteResult.Committed>(await ResultAsync(ends[0]));
    }

    [Fact]
    public async Task A_change_whose_result_is_lost_is_recognized_when_it_is_retried()
    {
        var (lost, other, change) = (Cluster.NewKey(), Cluster.NewKey(), Increment());
        var since = Stopwatch.StartNew();
        Cluster.Store.LoseAnswers(lost);
        var ends = await ShareAsync(attempts => [ChangeAsync(attempts, lost, change), ChangeAsync(attempts, other)]);

        Assert.IsType<Attempt<WriteResult>.Lost>(await ends[0].Soon());
        Assert.IsType<WriteResult.Committed>(await ResultAsync(ends[1]));
        Assert.Equal(1, (await Cluster.Client.GetStore().ChangeAsync(lost, change.Repeated(since.Elapsed))).Number);
    }

    [Fact]
    public async Task Each_change_is_admitted_by_itself()
    {
        var key = Cluster.NewKey();
        List<Reservation> others = [];
        try
        {
            var ends = await ShareAsync(attempts =>
            {
                foreach (var node in Cluster.Nodes)
                    while (node.Engine.Admission.TryEnter(Demand.Write(0), new(null, $"{others.Count}")) is { } other)
                        others.Add(other);
                return [ChangeAsync(attempts, key), ChangeAsync(attempts, $"locks/{key}/holder")];
            });
            Assert.Equal(FailureCause.Overloaded, (await ends[0].Soon()).Cause);
            Assert.IsType<WriteResult.Committed>(await ResultAsync(ends[1])); // a full node still renews locks
        }
        finally
        {
            others.ForEach(other => other.Dispose());
        }
    }

    [Fact]
    public async Task Each_change_continues_the_trace_of_its_caller()
    {
        ConcurrentBag<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is nameof(SharedMessageTests) or NodeTraces.SourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Add,
        };
        ActivitySource.AddActivityListener(listener);

        await Task.WhenAll(await ShareAsync(attempts => [TracedAsync(attempts, "a=1"), TracedAsync(attempts, "b=2")]));

        var callers = spans.Where(span => span.Source == Source).ToArray();
        Assert.Equal(2, callers.Length);
        foreach (var caller in callers)
        {
            var gateway = Assert.Single(spans, span => span.ParentSpanId == caller.SpanId);
            Assert.Equal(("gateway", caller.TraceStateString), (gateway.DisplayName, gateway.TraceStateString));
        }

        async Task<Attempt<WriteResult>> TracedAsync(GrainAttempts attempts, string state)
        {
            using var span = Source.StartActivity();
            span!.TraceStateString = state;
            return await ChangeAsync(attempts, Cluster.NewKey());
        }
    }

    [Theory, InlineData(0), InlineData(SharedChange.MaxPerMessage + 1)]
    public async Task A_message_with_no_changes_or_too_many_is_rejected(int count)
    {
        var (key, grain) = (Cluster.NewKey(), Cluster.Client.GetStore().AsReference<ISharedChangeGrain>());
        SharedChange[] changes = [.. Enumerable.Repeat(new SharedChange(key, Increment()), count)];
        await Assert.ThrowsAsync<ArgumentException>(() => grain.ChangeEachAsync(changes));
        Assert.Null(await Cluster.Store.Client.GetStringAsync(key));
    }

    private static KeyChange Increment(long deadline = 0) => new()
    {
        IdHigh = 1UL << 63,
        IdLow = (ulong)Random.Shared.NextInt64(),
        Kind = (byte)ChangeKind.Increment,
        By = 1,
        Deadline = deadline,
    };

    private static Task<Attempt<WriteResult>> ChangeAsync(
        GrainAttempts attempts, string key, KeyChange? change = null) =>
        attempts.ChangeAsync(key, change ?? Increment(), Poll.Patience, CancellationToken.None);

    private static async Task<WriteResult> ResultAsync(Task<Attempt<WriteResult>> change) =>
        Assert.IsType<Attempt<WriteResult>.Answered>(await change.Soon()).Reply;

    /// <summary>Sends changes in one message. They are queued because a held change is in flight meanwhile.</summary>
    private async Task<Task<Attempt<WriteResult>>[]> ShareAsync(Func<GrainAttempts, Task<Attempt<WriteResult>>[]> start)
    {
        using var gateways = new GatewayWatch(GatewayProbe.NewHealth());
        List<IThreadPoolWorkItem> scheduled = [];
        var attempts = new GrainAttempts(Cluster.Client, gateways, TimeProvider.System) { Schedule = scheduled.Add };
        var key = Cluster.NewKey();
        await Cluster.Store.Client.SetAsync(key, 0); // waits until the nodes accept changes
        var held = Cluster.Store.HoldNextWrite(key);
        var first = ChangeAsync(attempts, key);
        await held.WaitUntilHeldAsync();

        var changes = start(attempts);
        Assert.Single(scheduled).Execute();
        await held.ReleaseAsync();
        await first.Soon();
        return changes;
    }
}
