using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>
/// A burst of puts through one send window in virtual time, at a node that serves 1,000 per second. docs/retries.md,
/// Overload.
/// </summary>
public sealed class BurstTests
{
    private const int Deadline = 10_000;
    private const int Step = 10;

    [Theory, InlineData(1, 3000), InlineData(40, 3000)]
    public void A_few_slow_calls_fail_no_others(int slowCalls, int milliseconds)
    {
        var outcomes = Run(7000, (call, now, served) =>
            call >= 2750 && call < 2750 + slowCalls ? now + milliseconds : served);
        Assert.Equal((7000, 0, 0), outcomes);
    }

    /// <summary>All attempts in flight are late. The node is too far away for a small window.</summary>
    [Fact]
    public void Calls_that_seemed_too_late_are_sent_once_a_paused_node_is_fast_again()
    {
        var outcomes = Run(2500, (_, now, served) => Math.Max(served, now + 100), pause: (1000, 5800));
        Assert.Equal((2500, 0, 0), outcomes);
    }

    [Fact]
    public void A_burst_that_is_too_large_uses_all_its_time_and_leaves_no_outcome_unknown()
    {
        var (committed, _, unknown) = Run(15_000, (_, _, served) => served);
        Assert.InRange(committed, 9000, 10_000);
        Assert.Equal(0, unknown);
    }

    [Fact]
    public void Only_a_few_calls_try_out_a_node_that_stays_too_slow_for_their_deadline()
    {
        var (_, notSent, unknown) = Run(1000, (_, now, _) => now + 4000);
        Assert.True(notSent > 0);
        Assert.InRange(unknown, 0, SendWindow.MinAttempts);
    }

    /// <param name="answerAt">
    /// Gets the number of a call, when it is sent, and when the node has served it. Returns when its answer arrives.
    /// All times are in milliseconds.
    /// </param>
    /// <param name="pause">A period in which the node serves nothing.</param>
    private static (int Committed, int NotSent, int Unknown) Run(
        int count, Func<int, int, int, int> answerAt, (int From, int Until) pause = default)
    {
        var time = new FakeTimeProvider();
        var window = new SendWindow(256, isFixed: false, time);
        var deadline = TimeSpan.FromMilliseconds(Deadline);
        var waiting = Enumerable.Range(0, count).Select(call => (
            Call: call, Turn: window.WaitAsync(0, deadline, RetryPolicy.ReserveOf(deadline), false, default))).ToList();
        var inFlight = new PriorityQueue<(int Places, int SentAt), int>();
        var (committed, notSent, served) = (0, 0, 0);
        for (var now = 0; now <= Deadline; now += Step)
        {
            while (inFlight.TryPeek(out var attempt, out var due) && due <= now)
            {
                inFlight.Dequeue();
                var took = TimeSpan.FromMilliseconds(now - attempt.SentAt);
                window.Leave(attempt.Places, new Attempt<int>.Answered(1, true), took, deadline);
                committed++;
            }
            waiting.RemoveAll(next => next.Turn.IsCompleted && Start(next.Call, next.Turn.Result, now));
            time.Advance(TimeSpan.FromMilliseconds(Step));
        }
        return (committed, notSent, inFlight.Count);

        bool Start(int call, int places, int now)
        {
            if (places == 0)
            {
                notSent++;
                return true;
            }
            served = Math.Max(served, now) + 1;
            if (served >= pause.From && served < pause.Until) served = pause.Until;
            inFlight.Enqueue((places, now), answerAt(call, now, served));
            return true;
        }
    }
}
