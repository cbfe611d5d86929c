using System.Diagnostics;

namespace OrleansKv.Runner.Measuring;

/// <summary>Times a call after a warm-up, because its first runs mostly measure the compiler and cold caches.</summary>
internal static class WarmCalls
{
    private const int MinSamples = 3;
    private const int MaxSamples = 21;

    /// <param name="seconds">The length of the warm-up, and the time after which fewer samples are enough.</param>
    /// <param name="call">Gets the number of the request.</param>
    public static async Task<double> MedianMillisecondsAsync(int seconds, Func<int, Task> call)
    {
        var request = 0;
        var watch = Stopwatch.StartNew();
        while (watch.Elapsed.TotalSeconds < seconds) await call(request++);

        var samples = new List<double>();
        watch.Restart();
        while (samples.Count < (watch.Elapsed.TotalSeconds < seconds ? MaxSamples : MinSamples))
        {
            var start = Stopwatch.GetTimestamp();
            await call(request++);
            samples.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        return samples.Order().ElementAt(samples.Count / 2);
    }
}
