using OrleansKv.Client.Tests.Support;
using static OrleansKv.Client.BatchOperation;

namespace OrleansKv.Client.Tests;

/// <summary>docs/transactions.md, and the writes under a lease of docs/locks.md.</summary>
public sealed class TransactionTests : IAsyncLifetime
{
    /// <summary>No lease of these tests is renewed or lost by its timers.</summary>
    private readonly LockOptions _still =
        new() { TimeProvider = new ScriptedTime(), TimeToLive = TimeSpan.FromDays(1) };

    private KvCluster _cluster = null!;
    private IKeyValueClient _store = null!;

    public async Task InitializeAsync()
    {
        _cluster = await KvCluster.StartAsync();
        _store = _cluster.Client();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_result_is_read_by_key_and_type()
    {
        await _store.SetAsync("cart", new[] { "tea" });
        await _store.SetStringAsync("code", "é");
        var transaction = new Transaction().Then(
            new Get("cart"), new Set("cart", Value.FromJson(1)), new Increment("n", 2), new Increment("n", 3),
            new GetAndDelete("code"), new Get("absent"), new Append("log", Value.FromText("abc")));

        var result = await _store.TransactAsync(transaction);
        transaction.Then(new Get("n"));

        Assert.Equal(["tea"], result.Get<string[]>("cart")!);
        Assert.Equal((5, "é"), (result.Get<long>("n"), result.GetValue("code")!.ToText()));
        Assert.Equal((null, null), (result.Get<int?>("absent"), result.GetRevision("absent")));
        Assert.Equal((await _store.FindAsync<int>("cart"))!.Revision, result.GetRevision("cart"));
        Assert.Null(result.GetRevision("code"));
        Assert.Contains("Then branch ran", Assert.Throws<ArgumentException>(() => result.GetValue("log")).Message);
        Assert.Contains("code", Assert.Throws<System.Text.Json.JsonException>(() => result.Get<int>("code")).Message);
    }

    [Fact]
    public async Task A_result_has_only_the_values_of_the_branch_that_ran()
    {
        await _store.SetStringAsync("text", "a");
        var otherwise = await _store.TransactAsync(
            new Transaction().If("text", Condition.Absent).Then(new Increment("n")).Else(new Get("text")));
        var failed = await _store.TryTransactAsync(new Transaction().Then(new Increment("text")));

        Assert.Equal("a", otherwise.GetValue("text")!.ToText());
        Assert.Contains("Else branch ran", Assert.Throws<ArgumentException>(() => otherwise.Get<long>("n")).Message);
        Assert.Throws<InvalidOperationException>(() => failed.Get<long>("text"));
    }

    [Fact]
    public async Task The_samples_of_the_page_are_in_this_file_and_run()
    {
        var store = _store;
        await store.SetAsync("accounts/1", 100);

        var transfer = await store.TransactAsync(new Transaction()
            .If("accounts/1", Condition.AtLeast(30))
            .Then(new BatchOperation.Increment("accounts/1", -30), new BatchOperation.Increment("accounts/2", 30)));
        Console.WriteLine(transfer.Succeeded ? "paid" : "the balance is too low");

        var moved = await store.UpdateManyAsync(["accounts/1", "accounts/2"], keys =>
        {
            var half = keys.Get<long>("accounts/1") / 2;
            keys.Set("accounts/1", keys.Get<long>("accounts/1") - half);
            keys.Set("accounts/2", keys.Get<long>("accounts/2") + half);
            return half;
        });

        var both = await store.GetManyAsync<long>(["accounts/1", "accounts/2"]);

        var result = await store.TransactAsync(new Transaction()
            .If("emails/ada", Condition.Absent)
            .Then(new BatchOperation.Set("emails/ada", Value.FromText("7")), new BatchOperation.Increment("users"))
            .Else(new BatchOperation.Get("emails/ada")));
        Console.WriteLine(result.Succeeded
            ? $"there are now {result.Get<long>("users")} users"
            : $"the address belongs to user {result.GetValue("emails/ada")!.ToText()}");

        Assert.Equal((35, 35, 65, true), (moved, both[0]!.Value, both[1]!.Value, result.Succeeded));
        var samples = ManualPage.Read("docs/transactions.md").Code("csharp");
        Assert.Empty(ManualPage.MissingFrom("tests/Client.Tests/TransactionTests.cs", samples));
    }

    [Fact]
    public async Task A_transaction_whose_answer_is_lost_is_repeated_and_applied_once()
    {
        _cluster.A.FailFirst(1, Faults.LoseAnswer);
        var result = await _store.TransactAsync(new Transaction().If("n", Condition.Absent).Then(new Increment("n")));
        Assert.Equal((true, 2), (result.Succeeded, _cluster.A.Requests.Count));
        Assert.Equal(1, await _store.GetAsync<int>("n"));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_retry_whose_comparison_fails_is_definite_only_if_that_can_never_hold_again(bool isOfRevision)
    {
        var old = await _store.SetAsync("a", 1);
        await _store.SetAsync("a", 2);
        _cluster.A.FailFirst(1, Faults.Break);
        var result = await _store.TryTransactAsync(
            new Transaction().If("a", isOfRevision ? Condition.At(old) : Condition.Absent).Then(new Delete("a")));
        Assert.False(result.Succeeded);
        Assert.IsType(isOfRevision ? typeof(WriteResult.Committed) : typeof(WriteResult.Unknown), result.Outcome);
    }

    /// <summary>The first attempt may still arrive, and delete what the caller stores next.</summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_retry_with_an_outdated_revision_is_unknown_if_its_else_found_nothing_to_delete(bool deletes)
    {
        var old = await _store.SetAsync("a", 1);
        await _store.SetAsync("a", 2);
        _cluster.A.FailFirst(1, Faults.Break);
        var result = await _store.TryTransactAsync(new Transaction()
            .If("a", Condition.At(old)).Then(new Delete("a")).Else(deletes ? new Delete("b") : new Get("b")));
        Assert.IsType(deletes ? typeof(WriteResult.Unknown) : typeof(WriteResult.Committed), result.Outcome);
    }

    [Fact]
    public async Task Reads_are_repeated_as_often_as_other_reads()
    {
        await _store.SetAsync("a", 1);
        _cluster.A.FailFirst(1, Faults.Break);
        var read = await _cluster.Client(o => o.Retry.LostAnswerRetries = 0).GetManyAsync(["a", "none", "a"]);
        Assert.Equal(["a", null, "a"], read.Select(entry => entry?.Key));
    }

    [Fact]
    public async Task What_cannot_be_sent_is_an_argument_exception_that_names_the_item()
    {
        (Transaction, string)[] cases =
        [
            (new Transaction().If("a", Condition.Always), "If, item 0"),
            (new Transaction().If("a", Condition.At(0)), "Condition.Absent"),
            (new Transaction().If("", Condition.Exists), "If, item 0"),
            (new Transaction().Then(new Get("a"), null!), "Then, item 1"),
            (new Transaction().Else(new Delete("a", new() { IdempotencyKey = "x" })), "give the transaction one"),
            (new Transaction().Then(new Set("a", new("{"u8.ToArray(), Value.Json))), "not valid JSON"),
            (new() { IdempotencyKey = "" }, "idempotency key"), (new() { Deadline = TimeSpan.Zero }, "deadline"),
        ];
        foreach (var (transaction, why) in cases)
            Assert.Contains(
                why, (await Assert.ThrowsAsync<ArgumentException>(() => _store.TransactAsync(transaction))).Message);
        Assert.Empty(_cluster.A.Requests);
    }

    [Fact]
    public async Task An_update_runs_again_on_the_new_values_if_a_key_that_it_only_read_has_changed()
    {
        var (other, seen) = (_cluster.Client(), new List<int>());
        var requests = 0;
        _cluster.A.Fault = async (_, next) =>
        {
            if (Interlocked.Increment(ref requests) == 2) await other.SetAsync("rate", 3);
            await next();
        };
        await _store.UpdateManyAsync(["rate"], keys =>
        {
            seen.Add(keys.Get<int>("rate"));
            keys.Set("price", seen[^1] * 10);
            Assert.Equal(seen[^1] * 10, keys.Get<int>("price"));
        });
        Assert.Equal([0, 3], seen);
        Assert.Equal(30, await _store.GetAsync<int>("price"));
    }

    [Fact]
    public async Task Updates_of_one_client_that_conflict_take_turns_instead_of_defeating_each_other()
    {
        const int Callers = 32;
        var calls = 0;
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => _store.UpdateManyAsync(["sum"], keys =>
        {
            Interlocked.Increment(ref calls);
            keys.Set("sum", keys.Get<int>("sum") + 1);
        })));
        Assert.Equal(Callers, await _store.GetAsync<int>("sum"));
        // One round before its turn, and one in it; each of the former can defeat at most one of the latter.
        Assert.InRange(calls, Callers, 2 * Callers);
    }

    [Fact]
    public async Task An_update_that_would_lose_a_write_or_a_comparison_is_refused()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => _store.UpdateManyAsync(["a"], keys => keys.GetValue("b")));
        await Assert.ThrowsAsync<ArgumentException>(() => _store.UpdateManyAsync(["a"], async keys =>
        {
            await Task.Yield();
            keys.Set("a", 1);
        }));
        var kept = await _store.UpdateManyAsync(["a"], keys => keys);
        Assert.Throws<InvalidOperationException>(() => kept.Delete("a"));
    }

    [Fact]
    public async Task A_write_under_a_lease_commits_while_it_is_held_and_its_own_comparisons_count()
    {
        await using var lease = await _store.AcquireLockAsync("job", _still);
        var revision = await lease.SetAsync("state", 1);
        var result = await lease.TransactAsync(
            new Transaction().If("state", Condition.At(revision + 1)).Then(new Delete("state")).Else(new Get("state")));
        Assert.Equal((false, 1, false), (result.Succeeded, result.Results.Count, lease.Lost.IsCancellationRequested));
        await Assert.ThrowsAsync<ArgumentException>(
            () => lease.TransactAsync(new Transaction().Else(new Delete("state"))));

        await lease.DisposeAsync();
        await Assert.ThrowsAsync<LockLostException>(() => lease.SetAsync("state", 2));
        Assert.Equal(1, await _store.GetAsync<int>("state"));
        await using var next = await _store.TryAcquireLockAsync("job", _still);
        Assert.NotNull(next);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_holder_that_has_not_noticed_its_loss_writes_nothing(bool hasWritten)
    {
        await using var former = await _store.AcquireLockAsync("job", _still);
        if (hasWritten) await former.SetAsync("state", "early");
        await _store.DeleteAsync("locks/job/holder");
        await using var current = await _store.AcquireLockAsync("job", _still);
        await current.SetAsync("state", "current");

        Assert.False(former.Lost.IsCancellationRequested);
        await Assert.ThrowsAsync<LockLostException>(() => former.SetAsync("state", "late"));
        Assert.True(former.Lost.IsCancellationRequested);
        Assert.Equal("current", await _store.GetAsync<string>("state"));
    }
}
