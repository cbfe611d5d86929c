namespace OrleansKv.Engine.Tests;

/// <summary>One queue, and three real replicas that all hand out its jobs.</summary>
[Tier(2)]
public sealed class ClaimClusterTests : ThreeEngines
{
    private const int Count = 200;

    private static readonly Key Queue = Key.From("jobs/");
    private static readonly ClaimRequest Request = new(Queue.Text, TimeSpan.FromHours(1), TimeSpan.Zero, 5);

    [Fact]
    public async Task A_claim_sent_to_two_nodes_gets_one_job_and_no_job_goes_to_two_claims()
    {
        await Task.WhenAll(Enumerable.Range(0, 2 * Count).Select(_ => PushAsync()));
        var keys = new string[Count];
        await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 24 }, async (i, _) =>
        {
            var request = Request with { IdempotencyKey = $"{i}" };
            var both = await Task.WhenAll(ClaimAsync(Engines[i % 3], request), ClaimAsync(Engines[i / 3 % 3], request));
            keys[i] = Assert.Single(both.Distinct())!.Key;
        }).Soon();
        Assert.Distinct(keys);
        var status = (await Engines[0].QueueStatusAsync(Anyone, Queue.Text, default)).OrThrow();
        Assert.Equal((Count, Count), (status.Due, status.Claimed));
    }

    [Fact]
    public async Task A_push_at_one_node_wakes_the_workers_at_the_others()
    {
        var request = Request with { Wait = QueueLimits.MaxWait };
        var waiting = Engines[1..].Select(engine => ClaimAsync(engine, request)).ToList();
        while (waiting.Count > 0)
        {
            Assert.Null(await ClaimAsync(Engines[1], Request with { Wait = TimeSpan.FromMilliseconds(100) }));
            await PushAsync();
            var woken = await Task.WhenAny(waiting).Soon();
            Assert.Equal(1, (await woken)!.Attempt);
            waiting.Remove(woken);
        }
    }

    /// <summary>A busy machine may let an attempt run into its deadline.</summary>
    private static async Task<ClaimedJob?> ClaimAsync(StoreEngine engine, ClaimRequest request)
    {
        while (true)
            if ((await engine.ClaimAsync(Anyone, request, _ => 0, default)).OrThrow() is { Failure: null } ended)
                return ended.Job;
    }

    private async Task PushAsync()
    {
        var put = Change.Set(Engines[0].Ids.Next(), Value.FromText("job"));
        Outcome ended;
        do ended = (await Engines[0].Sequences.PushAsync(Anyone, Queue, put)).OrThrow();
        while (ended is not Outcome.Committed);
    }
}
