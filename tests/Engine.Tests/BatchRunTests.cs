using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

public sealed class BatchRunTests
{
    /// <remarks>Otherwise the store would date a late item after its first attempt, and apply it again.</remarks>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 10)]
    public async Task A_repeat_ages_while_it_waits_for_its_turn(int seconds, int expected)
    {
        var (time, store, gate) = (new FakeTimeProvider(), new ScriptedStore(), new TaskCompletionSource());
        store.Resumed = gate.Task;
        using var engine = TestEngine.Over(store, time);
        var change = Change.Increment(default, 1) with { RepeatAge = TimeSpan.FromSeconds(seconds) };
        var caller = new Caller(Grant.Everything("the test"), FrontEndRules.Default) { Arrival = Arrival.Now(time) };
        var running = new BatchRun(engine, caller, _ => 0)
            .RunAsync([new(Key.From("k"), change), new(Key.From("k"), change)], default);
        time.Advance(TimeSpan.FromSeconds(8));
        gate.SetResult();
        await running;
        Assert.Equal(TimeSpan.FromSeconds(expected), store.LastChange!.RepeatAge);
    }

    [Theory]
    [InlineData(false, 192)]
    [InlineData(true, 384)]
    public async Task A_large_batch_takes_a_share_of_the_bulk_writes_unless_it_keeps_receipts(bool keeps, int left)
    {
        var gate = new TaskCompletionSource();
        using var engine = TestEngine.Over(new ScriptedStore { Resumed = gate.Task }, new FakeTimeProvider());
        var put = new Idempotency("id") { KeepsReceipt = keeps }
            .Identify(Key.From("k"), Change.Set(default, Value.FromText("1")));
        var running = new BatchRun(engine, new(Grant.Everything("the test"), FrontEndRules.Default), _ => 0)
            .RunAsync([.. Enumerable.Range(0, 100).Select(i => new KeyOperation(Key.From($"{i}"), put))], default);
        Assert.Equal(left, await engine.Admission.InBulkAsync(Task.FromResult));
        gate.SetResult();
        await running;
    }

    [Fact]
    public async Task A_batch_whose_bulk_round_stalls_for_nothing_still_runs_its_changes()
    {
        var time = new FakeTimeProvider();
        var store = new ScriptedStore { BeforeBulkIsDeclined = () => time.Advance(EngineLimits.BatchTime) };
        using var engine = TestEngine.Over(store, time);
        var put = Change.Set(default, Value.FromText("1"));
        var results = await new BatchRun(engine, new(Grant.Everything("the test"), FrontEndRules.Default), _ => 0)
            .RunAsync([.. Enumerable.Range(0, 100).Select(i => new KeyOperation(Key.From($"{i}"), put))], default);
        Assert.All(results, result => Assert.IsType<Outcome.Committed>(result.Written));
    }

    [Fact]
    public async Task Large_batches_get_fewer_concurrent_writes_the_more_of_them_run()
    {
        using var admission = new Admission(new(), new FakeTimeProvider());
        var gate = new TaskCompletionSource();
        Task<int>[] running = [.. Enumerable.Range(0, 5).Select(_ => admission.InBulkAsync(HoldAsync))];
        gate.SetResult();
        var parts = await Task.WhenAll(running);
        Assert.Equal([384, 192, 128, 32, 32], parts);
        Assert.Equal(384, await admission.InBulkAsync(HoldAsync));

        async Task<int> HoldAsync(int concurrent)
        {
            await gate.Task;
            return concurrent;
        }
    }
}
