using System.Diagnostics;

namespace OrleansKv.Runner.Parts;

internal enum CallEnd
{
    Succeeded,
    NotApplied,
    Unknown,
}

/// <summary>One call of an <see cref="OpenLoad"/>. Its times are seconds since the start of the load.</summary>
/// <param name="Due">When the call should have begun, so that a generator that lags hides nothing.</param>
internal readonly record struct TimedCall(double Due, double Ended, CallEnd End)
{
    public double Seconds => Ended - Due;

    public bool IsGood => End == CallEnd.Succeeded && Seconds <= OpenLoad.Deadline.TotalSeconds;
}

/// <summary>Starts calls at fixed rates, whatever becomes of the earlier ones.</summary>
internal static class OpenLoad
{
    /// <summary>A call is good if it succeeds within this time, which is the clients' default deadline.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    /// <returns>All calls, once they have ended.</returns>
    public static async Task<TimedCall[]> RunAsync(
        Func<Task<CallEnd>> call, params (double PerSecond, double Seconds)[] phases)
    {
        var clock = Stopwatch.StartNew();
        var calls = new List<Task<TimedCall>>();
        // On a thread of its own, which a backlog in the thread pool does not slow down.
        await Task.Factory.StartNew(
            StartAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return await Task.WhenAll(calls);

        void StartAll()
        {
            var due = 0.0;
            foreach (var (perSecond, seconds) in phases)
            {
                for (var end = due + seconds; due < end; due += 1 / perSecond)
                {
                    while (clock.Elapsed.TotalSeconds < due) Thread.Sleep(1);
                    calls.Add(TimeAsync(due));
                }
            }
        }

        async Task<TimedCall> TimeAsync(double due)
        {
            var end = await call();
            return new(due, clock.Elapsed.TotalSeconds, end);
        }
    }

    /// <returns>The successes a second of 64 callers that wait for each answer.</returns>
    public static async Task<double> CapacityAsync(Func<Task<CallEnd>> call, double seconds)
    {
        var clock = Stopwatch.StartNew();
        var successes = 0;
        await Task.WhenAll(Enumerable.Range(0, 64).Select(async _ =>
        {
            while (clock.Elapsed.TotalSeconds < seconds)
                if (await call() == CallEnd.Succeeded)
                    Interlocked.Increment(ref successes);
        }));
        return successes / clock.Elapsed.TotalSeconds;
    }
}
