using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>docs/internals/clients.md, Probing silent nodes.</summary>
public sealed class NodeHealthTests
{
    private static readonly string[] All = ["A", "B", "C"];
    private static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(800);

    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _probed = new();
    private readonly Dictionary<string, TaskCompletionSource<ProbeResult>> _answers =
        All.ToDictionary(node => node, _ => new TaskCompletionSource<ProbeResult>());

    private readonly NodeHealth<string> _health;

    public NodeHealthTests() => _health = new(ProbeAsync, MaxLag, _time);

    [Fact]
    public async Task Any_number_of_overdue_calls_cost_one_probe_of_each_node_and_two_hung_nodes_one_wait()
    {
        for (var call = 0; call < 1000; call++) Assert.False(_health.Compare("A", All));
        _time.Advance(TimeSpan.FromMilliseconds(200));
        for (var call = 0; call < 1000; call++) Assert.True(_health.Compare("A", All));
        await AnswerAsync("C", ProbeResult.Serves);
        Assert.DoesNotContain(All, _health.IsSilent);

        _time.Advance(MaxLag);
        Assert.Equal(["A", "B"], All.Where(_health.IsSilent));
        await AnswerAsync("A", ProbeResult.Serves);
        await AnswerAsync("B", ProbeResult.Serves);
        Assert.Equal(All, _probed.Order());
    }

    [Fact]
    public async Task An_answer_to_a_call_outweighs_a_late_probe()
    {
        _health.Compare("A", All);
        await AnswerAsync("B", ProbeResult.Serves);
        _health.Heard("A");
        _time.Advance(MaxLag);
        Assert.False(_health.IsSilent("A"));
    }

    [Fact]
    public async Task No_node_is_silent_if_all_answers_are_late()
    {
        var late = TimeSpan.FromSeconds(2.2);
        _health.Compare("B", All);
        _time.Advance(late);
        _health.Compare("A", All);
        await AnswerAsync("B", ProbeResult.Serves);
        _time.Advance(late);
        Assert.False(_health.IsSilent("A"));
    }

    /// <summary>A probe fails immediately if there is no route, and times out during a pause of all nodes.</summary>
    [Theory, InlineData(0, true), InlineData(3, false)]
    public async Task A_probe_that_failed_before_any_answer_counts_only_if_it_failed_quickly(int seconds, bool isSilent)
    {
        _health.Compare("A", All);
        _time.Advance(TimeSpan.FromSeconds(seconds));
        await AnswerAsync("A", ProbeResult.Silent);
        await AnswerAsync("B", ProbeResult.Serves);
        _time.Advance(MaxLag);
        Assert.Equal(isSilent, _health.IsSilent("A"));
    }

    [Fact]
    public async Task Silent_addresses_are_neither_awaited_nor_listed_until_they_answer()
    {
        await AnswerAsync("C", ProbeResult.Serves);
        Assert.Equal(["C"], await ScreenAsync());
        Assert.Equal(["C"], await ScreenAsync());
        await AnswerAsync("A", ProbeResult.Serves);
        Assert.Equal(["A", "C"], await ScreenAsync());

        Task<string[]> ScreenAsync()
        {
            var screening = _health.ScreenAsync(All);
            _time.Advance(MaxLag);
            return screening.Soon();
        }
    }

    [Fact]
    public void Calls_are_checked_only_while_they_are_overdue_and_this_process_keeps_time()
    {
        var calls = new OverdueCalls(_time);
        var checks = 0;
        using var wait = new CancellationTokenSource();
        using (calls.Watch(2 * OverdueCalls.Interval, _ => ++checks == 2, wait))
        {
            Assert.Equal(0, ChecksAfter(intervals: 1));
            Assert.Equal(1, ChecksAfter(intervals: 1));
            Assert.Equal(1, ChecksAfter(intervals: 50));
            Assert.False(wait.IsCancellationRequested);
            Assert.Equal(2, ChecksAfter(intervals: 1));
            Assert.True(wait.IsCancellationRequested);
        }
        Assert.Equal(2, ChecksAfter(intervals: 1));

        int ChecksAfter(int intervals)
        {
            _time.Advance(intervals * OverdueCalls.Interval);
            return checks;
        }
    }

    private Task<ProbeResult> ProbeAsync(string node)
    {
        _probed.Enqueue(node);
        return _answers[node].Task;
    }

    private Task<ProbeResult> AnswerAsync(string node, ProbeResult result)
    {
        var probe = _health.ProbeAsync(node);
        _answers[node].SetResult(result);
        return probe.Soon();
    }
}
