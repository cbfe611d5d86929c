using OrleansKv.Client;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Reliable queues through each .NET client, on a real replica.</summary>
[Collection(nameof(FrontEndNode))]
public sealed class QueueFrontEndTests(FrontEndNode node)
{
    private static readonly Value Mail = Value.FromText("send mail");
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Moment = TimeSpan.FromMilliseconds(1);
    private static readonly ClaimOptions Waiting = new() { Wait = Poll.Patience, Lease = Hour };

    private readonly string _queue = $"{Guid.NewGuid():N} a+b&c=%2F🌱/";

    public static TheoryData<string> Clients => ["HTTP", "Orleans", "embedded"];

    [Theory, MemberData(nameof(Clients))]
    public async Task Jobs_are_claimed_in_order_with_their_exact_values_and_leave_no_key(string name)
    {
        var client = Open(name);
        Value[] values =
        [
            Mail, Value.FromJson(new { a = 1 }), new(" 1 "u8.ToArray(), Value.Json), new(new byte[] { 0xFF }, "a/b"),
            new(new byte[Limits.ValueBytes], Value.Binary), Value.FromText(""),
        ];
        foreach (var value in values) await client.PushAsync(_queue, value);
        foreach (var (i, value) in values.Index())
        {
            var job = (await client.ClaimAsync(_queue))!;
            Assert.Equal((SequenceKeys.KeyAt(_queue, i + 1), value, 1), (job.Key, job.Value, job.Attempt));
            Assert.True(await client.AckAsync(job.Receipt));
            Assert.True(await client.AckAsync(job.Receipt));
            Assert.False(await client.NackAsync(job.Receipt));
        }
        Assert.Null(await client.ClaimAsync(_queue));
        Assert.Empty(await client.ListAsync(_queue).ToListAsync());
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_job_whose_lease_ends_goes_to_a_waiting_worker_and_its_old_receipt_is_stale(string name)
    {
        var client = Open(name);
        await client.PushAsync(_queue, Mail);
        var first = (await client.ClaimAsync(_queue, new() { Lease = 50 * Moment }))!;
        var second = (await client.ClaimAsync(_queue, Waiting))!;
        Assert.Equal((first.Key, 2), (second.Key, second.Attempt));
        Assert.True(second.LeaseEnd - Hour >= first.LeaseEnd);
        Assert.False(await client.AckAsync(first.Receipt));
        Assert.False(await client.NackAsync(first.Receipt));
        Assert.False(await client.ExtendAsync(first.Receipt, Hour));
        Assert.Equal(new(0, 0, 1, 0, null), await client.GetQueueStatusAsync(_queue));
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_receipt_outlasts_its_extensions(string name)
    {
        var client = Open(name);
        await client.PushAsync(_queue, Mail);
        for (var attempt = 1; attempt <= 2; attempt++)
        {
            var job = (await client.ClaimAsync(_queue, new() { Lease = Moment }))!;
            Assert.Equal(attempt, job.Attempt);
            foreach (var lease in new[] { Hour, 2 * Hour, Moment })
                Assert.True(await client.ExtendAsync(job.Receipt, lease));
            Assert.Null(await client.ClaimAsync(_queue));
            Assert.True(attempt == 1 ? await client.NackAsync(job.Receipt) : await client.AckAsync(job.Receipt));
            Assert.Equal(attempt == 2, await client.AckAsync(job.Receipt));
        }
        Assert.Empty(await client.ListAsync(_queue).ToListAsync());
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_failing_job_becomes_a_dead_letter_that_can_be_retried_and_deleted(string name)
    {
        var client = Open(name);
        var key = await client.PushAsync(_queue, Mail);
        for (var attempt = 1; attempt <= 5; attempt++)
            Assert.True(await client.NackAsync((await client.ClaimAsync(_queue))!.Receipt));
        Assert.Null(await client.ClaimAsync(_queue));
        Assert.Equal(new(0, 0, 0, 1, null), await client.GetQueueStatusAsync(_queue));
        var letter = await client.ListDeadLettersAsync(_queue).SingleAsync();
        Assert.Equal((key, Mail, 5), (letter.Key, letter.Value, letter.Attempts));

        Assert.True(await client.RetryDeadLetterAsync(_queue, letter.Id));
        Assert.False(await client.RetryDeadLetterAsync(_queue, letter.Id));
        Assert.Equal(1, (await client.ClaimAsync(_queue, new() { Lease = Moment, MaxAttempts = 1 }))!.Attempt);
        await Poll.UntilAsync("its lease ends", async () => await client.ListDeadLettersAsync(_queue).AnyAsync());
        letter = await client.ListDeadLettersAsync(_queue).SingleAsync();
        Assert.True(await client.DeleteDeadLetterAsync(_queue, letter.Id));
        Assert.False(await client.DeleteDeadLetterAsync(_queue, letter.Id));
        Assert.Empty(await client.ListAsync(_queue).ToListAsync());
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_delayed_job_waits_for_its_time_and_the_status_shows_each_state(string name)
    {
        var client = Open(name);
        var before = node.Engine.Time.GetUtcNow();
        await client.PushAsync(_queue, Mail, new() { Delay = Hour });
        var soon = await client.PushAsync(_queue, Mail, new() { Delay = 50 * Moment });
        var job = (await client.ClaimAsync(_queue, Waiting))!;
        Assert.Equal(soon, job.Key);
        Assert.True(job.LeaseEnd - Hour >= before + (49 * Moment));
        await client.PushAsync(_queue, Mail);
        await Poll.UntilAsync(
            "the job ages", async () => (await client.GetQueueStatusAsync(_queue)).OldestDueAge > 5 * Moment);
        var status = await client.GetQueueStatusAsync(_queue);
        Assert.Equal((new(1, 1, 1, 0, null), 3), (status with { OldestDueAge = null }, status.Depth));
        Assert.InRange(status.OldestDueAge!.Value, Moment, node.Engine.Time.GetUtcNow() - before);
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_repeated_claim_gets_the_first_job_and_never_a_second(string name)
    {
        var (client, once) = (Open(name), new ClaimOptions { IdempotencyKey = "claim-1" });
        await client.PushAsync(_queue, Mail);
        var job = (await client.ClaimAsync(_queue, once))!;
        Assert.Equal(job, await client.ClaimAsync(_queue, once));
        await client.PushAsync(_queue, Mail);
        Assert.Equal(job, await client.ClaimAsync(_queue, once));
        await client.AckAsync(job.Receipt);
        Assert.Null(await client.ClaimAsync(_queue, once));
        Assert.Equal(1, (await client.GetQueueStatusAsync(_queue)).Due);
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_transaction_commits_its_pushes_and_acknowledgments_with_its_writes_or_not_at_all(string name)
    {
        var (client, order, next) = (Open(name), $"order {_queue}", $"next {_queue}");
        var ordering = new Transaction { IdempotencyKey = "order" }.If(order, Condition.Absent).Then(
            new BatchOperation.Set(order, Mail), new BatchOperation.Push(_queue, Mail),
            new BatchOperation.Push(_queue, Mail, new() { Delay = Hour }), new BatchOperation.Push(next, Mail));
        for (var repeat = 0; repeat < 2; repeat++)
            Assert.Equal([null, 1, 2, 1], Numbers(await client.TryTransactAsync(ordering)));
        var again = new Transaction().If(order, Condition.Absent).Then(new BatchOperation.Push(_queue, Mail));
        Assert.False((await client.TryTransactAsync(again)).Succeeded);
        Assert.Equal(new(1, 1, 0, 0, null), await client.GetQueueStatusAsync(_queue) with { OldestDueAge = null });

        var stale = (await client.ClaimAsync(_queue, new() { Lease = Moment }))!;
        var job = (await client.ClaimAsync(_queue, Waiting))!;
        await client.ExtendAsync(job.Receipt, 2 * Hour);
        var refused = await client.TryTransactAsync(Finishing(stale));
        Assert.IsType<WriteResult.ConditionFailed>(refused.Outcome);
        Assert.Equal(new BatchOperation.Ack(stale.Receipt), refused.Refused);
        Assert.Equal([null, 2, null], Numbers(await client.TryTransactAsync(Finishing(job))));
        Assert.IsType<WriteResult.ConditionFailed>((await client.TryTransactAsync(Finishing(job))).Outcome);
        Assert.Single(await client.ListAsync(_queue).ToListAsync());
        Assert.Equal(2, (await client.GetQueueStatusAsync(next)).Due);

        Transaction Finishing(ClaimedJob done) => new Transaction().Then(
            new BatchOperation.Delete(order), new BatchOperation.Push(next, Mail),
            new BatchOperation.Ack(done.Receipt));

        static IEnumerable<long?> Numbers(TransactionResult result) =>
            result.Results.Select(step => (((BatchResult.Written)step).Result as WriteResult.Committed)?.Number);
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_claim_waits_until_its_time_ends_or_it_is_canceled_or_a_job_arrives(string name)
    {
        var client = Open(name);
        Assert.Null(await client.ClaimAsync(_queue, new() { Wait = 30 * Moment }));
        using var stop = new CancellationTokenSource();
        var canceled = client.ClaimAsync($"other {_queue}", Waiting, stop.Token);
        var waiting = client.ClaimAsync(_queue, Waiting);
        Assert.Null(await client.ClaimAsync(_queue, new() { Wait = 50 * Moment }));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled.Soon());

        // A put does not wake the workers itself, so this one arrives through the watch.
        await client.SetAsync(_queue + "by hand", Mail);
        Assert.Equal(_queue + "by hand", (await waiting.Soon())!.Key);
    }

    [LongFact]
    public Task A_claim_waits_beyond_the_timeouts_of_its_client_and_of_Orleans() =>
        Task.WhenAll(new[] { "HTTP", "Orleans", "embedded" }.Select(async name =>
        {
            var (client, queue) = (Open(name), $"{_queue}{name}/");
            await client.PushAsync(queue, Mail, new() { Delay = TimeSpan.FromSeconds(40) });
            Assert.Equal(1, (await client.ClaimAsync(queue, Waiting))!.Attempt);
        }));

    [Fact]
    public async Task Invalid_arguments_are_rejected_before_anything_is_sent()
    {
        var client = Open("HTTP");
        var receipt = new JobKey("q/", JobFolder.Claimed, new(1), 1, 1, "").Receipt;
        var late = new WriteOptions { Delay = Hour };
        Func<Task>[] calls =
        [
            () => client.ClaimAsync(""), () => client.ClaimAsync("q/~queue/dead/"),
            () => client.ClaimAsync("q/", new() { Lease = TimeSpan.Zero }),
            () => client.ClaimAsync("q/", new() { Wait = Hour }),
            () => client.ClaimAsync("q/", new() { MaxAttempts = 0 }), () => client.AckAsync(receipt[..^1]),
            () => client.NackAsync(receipt, -Moment), () => client.ExtendAsync(receipt, TimeSpan.MaxValue),
            () => client.RetryDeadLetterAsync("q/", "7"), () => client.PushAsync("q/", Mail, new() { Delay = -Moment }),
            () => client.TrySetAsync("k", Mail, late), () => client.BatchAsync([new BatchOperation.Push("q/", Mail)]),
            () => client.TryChangeAsync(new BatchOperation.Ack(receipt)),
        ];
        foreach (var call in calls) await Assert.ThrowsAsync<ArgumentException>(call);
    }

    private IKeyValueClient Open(string name) => ((ClientFrontEnd)node.Open(name)).Client;
}
