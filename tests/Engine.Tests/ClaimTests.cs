using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>Which job a claim gets and what it costs, on a store in memory whose clock stands still.</summary>
public sealed class ClaimTests : IDisposable
{
    private static readonly Caller Anyone = new(Grant.Everything("the test"), FrontEndRules.Default);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();
    private readonly ScriptedWatch _watch = new();
    private readonly MemoryStore _store;
    private readonly StoreEngine _engine;
    private int _listings;
    private int _rows;

    public ClaimTests()
    {
        _store = new(_time);
        _store.Listed += page =>
        {
            Interlocked.Add(ref _rows, page.Keys.Count);
            Interlocked.Increment(ref _listings);
        };
        _engine = TestEngine.Over(_store, _time, watches: _watch);
    }

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task A_claim_reads_no_job_that_is_delayed_claimed_or_dead()
    {
        foreach (var folder in Enum.GetValues<JobFolder>())
            for (var i = 0UL; i < 300; i++)
                await PutAsync(new JobKey("q/", folder, _engine.Now().Value.Add(Minute), 1, i, "x").Key.Text);
        Assert.Null(await ClaimAsync());
        Assert.Equal((4, 0), (_listings, _rows));
        await PutAsync(SequenceKeys.KeyAt("q/", 1));
        Assert.NotNull(await ClaimAsync());
        Assert.Equal(1, _rows);
    }

    [Fact]
    public async Task Waiting_claims_read_nothing_until_the_watch_reports_a_put()
    {
        var waiting = Enumerable.Range(0, 100).Select(_ => ClaimAsync(wait: 5 * Minute)).ToList();
        await Poll.UntilAsync("the line watches", () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(20));
            return _watch.LastQuery is not null;
        });
        var before = Volatile.Read(ref _listings);
        for (var second = 0; second < 100; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }
        await PutAsync("q/a");
        _watch.Tell(new(WatchKind.Put, "token", Key.From("q/a")));
        var claimed = (await waiting[0].Soon())!;
        Assert.Equal("q/a", claimed.Key);

        // At most the two listings before the sleep, the search that found the job, and the next one.
        Assert.InRange(_listings - before, 1, 11);

        // Without this, the job's lease and the other claims' waits would end in the same step, in either order.
        await _engine.ChangeJobAsync(
            Anyone, new(JobAction.Ack, JobKey.FromReceipt(claimed.Receipt)!, TimeSpan.Zero), default);
        _time.Advance(5 * Minute);
        Assert.Single(await Task.WhenAll(waiting).Soon(), job => job is not null);
    }

    [Fact]
    public async Task New_jobs_and_jobs_that_are_due_again_take_turns()
    {
        for (var i = 1UL; i <= 3; i++)
        {
            await PutAsync($"q/new{i}");
            await PutAsync(new JobKey("q/", JobFolder.Delayed, new((long)i), 0, i, $"old{i}").Key.Text);
        }
        Assert.Equal(["q/old1", "q/new1", "q/old2", "q/new2", "q/old3", "q/new3"], await DrainAsync("q/"));
    }

    [Fact]
    public async Task Keys_that_a_program_has_put_are_jobs_but_those_of_other_queues_are_not()
    {
        var tooLong = "q/" + new string('k', 1020);
        foreach (var key in new[] { "q/a", "q/é", tooLong }) await PutAsync(key);
        await PushAsync("q/");
        for (var i = 0; i < 40; i++) await PushAsync("q/other/");
        for (var i = 0; i < 20; i++) await ClaimAsync("q/other/");
        Assert.Equal([SequenceKeys.KeyAt("q/", 1), "q/a", tooLong[..843], "q/é"], await DrainAsync("q/"));
        Assert.Equal(20, (await DrainAsync("q/other/")).Count);
    }

    [Theory, InlineData("mail/", "mail/bulk/"), InlineData("mail/", "mail/bulk"), InlineData("mail:", "mail:bulk/")]
    public async Task A_queue_without_a_push_yet_gets_no_job_of_a_queue_below_it(string queue, string below)
    {
        await PushAsync(below);
        await PutAsync(queue + "own");
        Assert.Equal([queue + "own"], await DrainAsync(queue));
        Assert.Equal([SequenceKeys.KeyAt(below, 1)], await DrainAsync(below));
    }

    [Fact]
    public async Task A_queue_whose_name_is_no_folder_gets_only_its_pushed_jobs()
    {
        foreach (var key in new[] { "jobs", "jobs-config", "jobs/a", "jobs007", "jobsé" }) await PutAsync(key);
        await PushAsync("jobs/");
        await PushAsync("jobs0");
        Assert.Empty(await DrainAsync("jobs"));
        Assert.Equal(0, (await _engine.QueueStatusAsync(Anyone, "jobs", default)).OrThrow().Due);

        await PushAsync("jobs");
        await PushAsync("jobs", Minute / 2);
        _time.Advance(Minute);
        Assert.Equal(
            [SequenceKeys.KeyAt("jobs", 1), SequenceKeys.KeyAt("jobs", 2)],
            (await DrainAsync("jobs")).Order(StringComparer.Ordinal));
    }

    /// <remarks>An import writes the jobs of a queue before the head of its sequence.</remarks>
    [Theory, InlineData("mail/", "mail/bulk/"), InlineData("mail:", "mail:bulk:")]
    public async Task A_claim_skips_the_folders_below_its_queue_even_if_they_have_no_head(string queue, string below)
    {
        for (var i = 1; i <= 300; i++) await PutAsync(SequenceKeys.KeyAt(below, i));
        await PutAsync(below + "by hand");
        await PutAsync(queue + "own");
        Assert.Equal(1, (await _engine.QueueStatusAsync(Anyone, queue, default)).OrThrow().Due);
        _rows = 0;
        Assert.Equal([queue + "own"], await DrainAsync(queue));
        Assert.InRange(_rows, 1, 50);
        Assert.Equal(301, (await DrainAsync(below)).Count);
    }

    [Theory, InlineData("q1", "q10"), InlineData("mail/", "mail/01/")]
    public async Task The_status_counts_no_job_of_a_queue_between_its_positions(string queue, string other)
    {
        await PushAsync(queue);
        await PushAsync(other);
        await PushAsync(other);
        Assert.Equal(1, (await _engine.QueueStatusAsync(Anyone, queue, default)).OrThrow().Due);
        Assert.Single(await DrainAsync(queue));
        Assert.Equal(0, (await _engine.QueueStatusAsync(Anyone, queue, default)).OrThrow().Due);
        Assert.Equal(2, (await _engine.QueueStatusAsync(Anyone, other, default)).OrThrow().Due);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_take_whose_range_spans_the_heads_gets_neither_a_head_nor_a_delayed_job(bool descending)
    {
        // One queue sorts below the heads, and one above them.
        await PushAsync("Mail/", Minute);
        await PushAsync("mail/", Minute);
        await PutAsync("a");
        await PutAsync("Z");
        var kept = await StoredKeysAsync();
        foreach (var (from, to) in new[] { ("A", "z"), ("_", "z"), ("A", "`") })
        {
            var range = new ListQuery("", null, 1) { From = from, To = to, Descending = descending };
            while ((await _engine.TakeAsync(Anyone, range, null, _ => 0, default)).OrThrow() is { Entry: { } entry })
                Assert.True(kept.Remove(entry.Key.Text) && entry.Key.Text is "a" or "Z", $"It took {entry.Key}.");
        }
        Assert.Equal(4, kept.Count);
        Assert.Equal(kept, await StoredKeysAsync());

        async Task<List<string>> StoredKeysAsync() =>
            [.. (await _store.ListAsync(new("", null, 10), default)).Keys.Select(listed => listed.Key.Text)];
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_take_skips_the_jobs_that_are_delayed_or_claimed(bool descending)
    {
        for (var i = 0; i < 40; i++) await PushAsync("q/", i % 2 * Minute);
        for (var i = 0; i < 19; i++) await ClaimAsync();
        await PutAsync("q/é");
        var (range, taken) = (new ListQuery("q/", null, 1) { Descending = descending }, new List<string>());
        while ((await _engine.TakeAsync(Anyone, range, null, _ => 0, default)).OrThrow() is { Entry: { } entry })
            taken.Add(entry.Key.Text);
        Assert.Equal([SequenceKeys.KeyAt("q/", 39), "q/é"], taken.Order(StringComparer.Ordinal));
    }

    [Theory, InlineData("q/", "q/urgent/"), InlineData("q", "q/"), InlineData("q", "q2/")]
    public async Task The_status_of_a_queue_without_a_push_yet_counts_no_job_of_another(string queue, string other)
    {
        foreach (var folder in Enum.GetValues<JobFolder>())
            await PutAsync(new JobKey(other, folder, _engine.Now().Value, 1, 1, "x").Key.Text);
        _time.Advance(Minute);
        Assert.Equal(new(0, 0, 0, 0, null), (await _engine.QueueStatusAsync(Anyone, queue, default)).OrThrow());

        await PushAsync(other);
        await PutAsync(SequenceKeys.KeyAt(queue, 1));
        var status = (await _engine.QueueStatusAsync(Anyone, queue, default)).OrThrow();
        Assert.Equal(1, status.Due);
        Assert.True(status.OldestDueAge < Minute, $"The age is {status.OldestDueAge}.");
    }

    [Fact]
    public async Task A_job_keeps_its_expiry_and_is_dead_when_its_fifth_lease_ends()
    {
        var expiry = _time.GetUtcNow() + TimeSpan.FromDays(1);
        await PutAsync("q/a", expiry.ToUnixTimeMilliseconds());
        for (var attempt = 1; attempt <= 5; attempt++)
        {
            var job = (await ClaimAsync())!;
            Assert.Equal(attempt, job.Attempt);
            await _engine.ChangeJobAsync(
                Anyone, new(JobAction.Extend, JobKey.FromReceipt(job.Receipt)!, 2 * Minute), default);
            _time.Advance((2 * Minute) - TimeSpan.FromMilliseconds(1));
            Assert.Null(await ClaimAsync());
            Assert.Equal(new(0, 0, 1, 0, null), (await _engine.QueueStatusAsync(Anyone, "q/", default)).OrThrow());
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }
        Assert.Null(await ClaimAsync());
        var stored = (await _store.ListAsync(new("q/", null, 10), default)).Keys;
        Assert.All(stored, listed => Assert.Equal(expiry, listed.Entry.ExpiresAt));

        var page = (await _engine.ListDeadLettersAsync(Anyone, "q/", null, 10, _ => 0, default)).OrThrow();
        var letter = JobKey.OfDeadLetter("q/", Assert.Single(page.Letters).Id)!;
        await _engine.ChangeJobAsync(Anyone, new(JobAction.DeleteDead, letter), default);
        Assert.Empty((await _store.ListAsync(new("q/", null, 10), default)).Keys);
    }

    [Fact]
    public async Task A_claim_that_loses_its_job_to_another_node_gets_the_next_one()
    {
        foreach (var key in new[] { "q/a", "q/b" }) await PutAsync(key);
        _store.BeforeTransaction = plan =>
        {
            _store.BeforeTransaction = null;
            var deleting = _store.ChangeAsync(plan.Keys[0], Change.Delete(_engine.Ids.Next()), default).AsTask();
            Assert.True(deleting.IsCompleted);
            return null;
        };
        Assert.Equal(["q/b"], await DrainAsync("q/"));
    }

    private async Task<List<string>> DrainAsync(string queue)
    {
        var keys = new List<string>();
        while (await ClaimAsync(queue) is { } job) keys.Add(job.Key);
        return keys;
    }

    private async Task<ClaimedJob?> ClaimAsync(string queue = "q/", TimeSpan wait = default)
    {
        var ended = (await _engine.ClaimAsync(Anyone, new(queue, Minute, wait, 5), _ => 0, default)).OrThrow();
        Assert.Null(ended.Failure);
        return ended.Job;
    }

    private async Task PutAsync(string key, long expiresAt = 0) => (await _engine.ChangeAsync(
        Anyone, Key.From(key), Change.Set(default, Value.FromText("job"), expiresAt: expiresAt), default)).OrThrow();

    private async Task PushAsync(string queue, TimeSpan delay = default) => (await _engine.Sequences.PushAsync(
        Anyone, Key.From(queue), Change.Set(default, Value.FromText("job")) with { Delay = delay })).OrThrow();
}
