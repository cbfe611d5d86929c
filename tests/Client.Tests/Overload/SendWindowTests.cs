using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Retrying;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>The retry loop of all clients, with attempts that the test answers. docs/retries.md, Overload.</summary>
public sealed class SendWindowTests
{
    private const int Window = SendWindow.InitialPlaces;

    private static readonly Operation Set = new("set", Repetition.InWindow) { IsForOneKey = true };
    private static readonly Attempt<int> Done = new Attempt<int>.Answered(1, true);
    private static readonly Attempt<int> Overloaded = Attempt<int>.NotServed("overloaded", isOverloaded: true);

    private readonly FakeTimeProvider _time = new();
    private readonly Channel<Sent> _sent = Channel.CreateUnbounded<Sent>();
    private readonly RetryLoop<string> _loop;
    private int _calls;

    public SendWindowTests() => _loop = new(new(), _time, new UnshuffledRandom());

    private int Unanswered => _sent.Reader.Count;

    [Fact]
    public async Task A_flood_is_sent_once_each_with_a_bounded_number_in_flight()
    {
        var calls = Start(5000);
        Assert.Equal(Window, Unanswered);
        var sent = new HashSet<int>();
        while (sent.Count < calls.Length)
        {
            Assert.InRange(Unanswered, 0, _loop.MaxInFlight);
            Assert.True(sent.Add((await AnswerNextAsync(Done)).Call));
        }
        Assert.All(await Task.WhenAll(calls).Soon(), ended => Assert.Null(ended.Error));
    }

    [Fact]
    public async Task Large_values_take_more_of_the_window_in_both_directions()
    {
        _ = Start(100, Set with { Bytes = 900_000 }, "A");
        Assert.Equal(5, Drain().Count);

        for (var i = 0; i < 100; i++) await Task.WhenAll(Start(1, Set, "B")[0], AnswerLargeAsync()).Soon();
        _ = Start(100, Set, "B");
        Assert.Equal(5, Unanswered);

        Task AnswerLargeAsync() => AnswerNextAsync(Done with { Bytes = 900_000 });
    }

    [Theory, InlineData(6, SendWindow.MinAttempts), InlineData(9.1, 0)]
    public async Task A_change_whose_turn_comes_too_late_for_an_answer_is_not_sent_and_not_applied(
        double seconds, int probes)
    {
        var calls = Start(Window + 10);
        _time.Advance(TimeSpan.FromSeconds(seconds));
        foreach (var attempt in Drain()) attempt.Answer.SetResult(Done);
        await Task.WhenAll(calls[..Window]).Soon();
        for (var i = 0; i < probes; i++) await NextAsync();
        _time.Advance(TimeSpan.FromSeconds(10 - seconds));

        foreach (var ended in await Task.WhenAll(calls[(Window + probes)..]).Soon())
            Assert.Contains("was not sent", Assert.IsType<WriteResult.NotApplied>(ended.Unanswered).Reason);
        Assert.Equal(0, Unanswered);
    }

    [Fact]
    public void Calls_of_one_kind_do_not_wait_behind_those_of_another()
    {
        _ = Start(1000, new("transaction", Repetition.InWindow));
        _ = Start(1000, new("list", Repetition.Read));
        Assert.Equal(2 * Window, Drain().Count);
        _ = Start(1000, Operation.Change("set", "hot", Change.Set(default, Value.FromText("v")), null));
        Assert.Equal(Window, Drain().Count);
        _ = Start(1, Operation.Get("other", null));
        Assert.Equal(1, Unanswered);
    }

    [Theory, InlineData(1, false, Window), InlineData(3, false, Window + 9), InlineData(0.1, true, Window + 9)]
    public async Task The_oldest_call_is_next_until_the_queue_stands(double seconds, bool oneGivesUp, int next)
    {
        _ = Start(Window + 9);
        _time.Advance(TimeSpan.FromSeconds(seconds));
        _ = Start(1);
        if (oneGivesUp)
        {
            using var impatient = new CancellationTokenSource();
            var call = CallAsync(Set, ["A"], impatient.Token);
            await impatient.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.Soon());
        }
        Drain()[0].Answer.SetResult(Attempt<int>.NotServed("no majority", isOverloaded: false));
        Assert.Equal(next, (await NextAsync()).Call);
    }

    [Theory, InlineData(2, 2, true), InlineData(3, 3, false), InlineData(3, 7, true), InlineData(3, 9.1, false)]
    public void A_long_queue_keeps_its_order_while_no_call_is_new_and_all_can_complete(
        double lastArrival, double now, bool isInOrder)
    {
        var queue = new WaitingCalls();
        WaitingCall[] calls = [Call(TimeSpan.Zero), Call(TimeSpan.FromSeconds(lastArrival))];
        foreach (var call in calls) queue.Add(call);
        Assert.Same(calls[isInOrder ? 0 : 1], queue.Take(TimeSpan.FromSeconds(now), TimeSpan.FromSeconds(0.5)));

        static WaitingCall Call(TimeSpan since) =>
            new(0, since, since + TimeSpan.FromSeconds(10), reserve: TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void The_retry_of_a_lost_answer_goes_first()
    {
        var queue = new WaitingCalls();
        WaitingCall[] calls = [Call(isInDoubt: false), Call(isInDoubt: true), Call(isInDoubt: false)];
        foreach (var call in calls) queue.Add(call);
        Assert.Same(calls[1], queue.Take(TimeSpan.Zero, roundTrip: TimeSpan.Zero));

        static WaitingCall Call(bool isInDoubt) =>
            new(0, TimeSpan.Zero, TimeSpan.FromSeconds(10), TimeSpan.Zero) { IsInDoubt = isInDoubt };
    }

    [Fact]
    public void A_full_window_holds_up_neither_another_node_nor_the_renewal_of_a_lock()
    {
        _ = Start(1000);
        _ = Start(1000, new("get", Repetition.Read) { IsUrgent = true });
        Drain();
        _ = Start(1, Operation.Change("set", "locks/new/holder", Put(Condition.Absent), null));
        Assert.Equal(0, Unanswered);
        _ = Start(1, Set, "B");
        foreach (var key in (string[])["locks/a/b/holder", "cluster/shop/members", "cluster/shop/leases/S1"])
            _ = Start(1, Operation.Change("set", key, Put(Condition.Exists), null));
        Assert.Equal(4, Unanswered);

        static Change Put(Condition condition) => Change.Set(default, Value.FromText("v"), condition);
    }

    [Fact]
    public void Refusals_pause_their_places_and_shrink_the_window_and_answers_restore_it()
    {
        var window = new SendWindow(256, isFixed: false, _time);
        Assert.Equal(Window, RoundTrip(window, _ => Overloaded));
        Assert.Equal(0, RoundTrip(window, _ => Done));
        _time.Advance(SendWindow.Rest);
        Assert.Equal(SendWindow.MinPlaces, RoundTrip(window, _ => Done));

        // This call never gets a turn, so the window stays in demand.
        _time.Advance(TimeSpan.FromSeconds(5));
        while (window.TryEnter(0) > 0) continue;
        _ = window.WaitAsync(0, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2), isInDoubt: false, default);
        window.Return(SendWindow.MinPlaces);
        var sizes = Enumerable.Range(0, 8).Select(_ => RoundTrip(window, i => i % 20 == 0 ? null : Done)).ToList();
        Assert.Equal(256, sizes.Max());
    }

    [Theory, InlineData(0.1, 2560), InlineData(1, 1024), InlineData(4, 1024), InlineData(8, SendWindow.MinPlaces)]
    public void A_constant_delay_keeps_the_window_small_only_if_it_endangers_the_deadline(double seconds, int size)
    {
        // This call never gets a turn, so the window stays in demand.
        var window = new SendWindow(2560, isFixed: false, _time);
        while (window.TryEnter(0) > 0) continue;
        _ = window.WaitAsync(0, TimeSpan.FromHours(1), TimeSpan.FromHours(2), isInDoubt: false, default);
        window.Return(Window);
        for (var trip = 0; trip < 16; trip++)
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            RoundTrip(window, _ => Done, seconds);
        }
        Assert.Equal(size, RoundTrip(window, _ => Done, seconds));
    }

    [Fact]
    public async Task The_calls_that_wait_at_a_hung_node_use_the_rest_of_their_time_at_another()
    {
        var calls = Start(Window + 10, new("get", Repetition.Read, TimeSpan.FromSeconds(2)), "A", "B");
        _time.Advance(TimeSpan.FromSeconds(1.3));
        foreach (var attempt in Drain()) attempt.Answer.SetResult(new Attempt<int>.Lost("no answer"));
        for (var i = 0; i < calls.Length; i++) Assert.Equal("B", (await AnswerNextAsync(Done)).Node);
        Assert.All(await Task.WhenAll(calls).Soon(), ended => Assert.Null(ended.Error));
    }

    [Fact]
    public async Task A_single_call_that_is_refused_three_times_asks_for_another_gateway()
    {
        var hasMoved = false;
        var attempts = 0;
        var loop = new RetryLoop<string>(new(), TimeProvider.System, new UnshuffledRandom())
        {
            RefusesMost = _ => hasMoved = true,
        };
        var ended = await loop.RunAsync<int>(Set, ["the cluster"], (_, _, _) =>
        {
            attempts++;
            return Task.FromResult(hasMoved ? Done : Overloaded);
        }, default).Soon();
        Assert.Null(ended.Error);
        Assert.Equal(4, attempts);
    }

    [Fact]
    public void Late_renewals_do_not_shrink_their_window()
    {
        var window = new SendWindow(256, isFixed: true, _time);
        RoundTrip(window, _ => Done, seconds: 4);
        Assert.Equal(256, RoundTrip(window, _ => Done));
    }

    [Fact]
    public async Task An_overloaded_node_is_passed_over_for_an_idle_one_but_not_for_a_congested_one()
    {
        var attempts = new List<string>();
        _ = RefusedEverywhereAsync();
        Assert.Equal(["A", "B"], attempts);
        _ = RefusedEverywhereAsync();
        Assert.Equal(["A", "B", "A"], attempts);

        // C alone refuses everything, so the calls that wait for it move to D.
        var calls = Start(1000, Set, "C", "D");
        foreach (var attempt in Drain()) attempt.Answer.SetResult(Overloaded);
        for (var i = 0; i < calls.Length; i++)
        {
            if (i == Window) _time.Advance(SendWindow.Rest);
            Assert.Equal("D", (await AnswerNextAsync(Done)).Node);
        }

        Task RefusedEverywhereAsync() => _loop.RunAsync<int>(Set, ["A", "B"], (node, _, _) =>
        {
            lock (attempts) attempts.Add(node);
            return Task.FromResult(Overloaded);
        }, default);
    }

    /// <summary>Fills the window, and ends each attempt; null stands for a canceled one.</summary>
    /// <returns>How many attempts fitted.</returns>
    private static int RoundTrip(SendWindow window, Func<int, Attempt<int>?> end, double seconds = 0.01)
    {
        var count = 0;
        while (window.TryEnter(0) > 0) count++;
        for (var i = 0; i < count; i++)
            window.Leave(1, end(i), TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(10));
        return count;
    }

    private Task<RetryResult<int>>[] Start(int count, Operation? operation = null, params string[] nodes) =>
        [.. Enumerable.Range(0, count).Select(_ => CallAsync(operation ?? Set, nodes is [] ? ["A"] : nodes, default))];

    private Task<RetryResult<int>> CallAsync(Operation operation, string[] nodes, CancellationToken cancellation)
    {
        var call = _calls++;
        return _loop.RunAsync<int>(operation, nodes, (node, _, _) =>
        {
            var attempt = new Sent(call, node, new());
            _sent.Writer.TryWrite(attempt);
            return attempt.Answer.Task;
        }, cancellation);
    }

    private List<Sent> Drain()
    {
        var all = new List<Sent>();
        while (_sent.Reader.TryRead(out var attempt)) all.Add(attempt);
        return all;
    }

    private Task<Sent> NextAsync() => _sent.Reader.ReadAsync().AsTask().Soon();

    private async Task<Sent> AnswerNextAsync(Attempt<int> answer)
    {
        var attempt = await NextAsync();
        attempt.Answer.SetResult(answer);
        return attempt;
    }

    private sealed record Sent(int Call, string Node, TaskCompletionSource<Attempt<int>> Answer);
}
