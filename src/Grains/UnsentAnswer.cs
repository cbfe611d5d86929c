using OrleansKv.Engine;

namespace OrleansKv.Grains;

/// <summary>
/// The memory reserved for a large response that is queued on its client's connection. Orleans does not bound that
/// queue, so responses must keep counting toward the memory budget after their calls have returned.
/// </summary>
internal sealed class UnsentAnswer : IDisposable
{
    /// <summary>The longest time to hold the memory. Orleans drops a response whose client is gone.</summary>
    private static readonly TimeSpan MaxLife = TimeSpan.FromSeconds(5);

    private readonly Admission _admission;
    private readonly ITimer _timer;
    private long _bytes;

    private UnsentAnswer(StoreEngine engine, long bytes)
    {
        _admission = engine.Admission;
        _bytes = bytes;
        _admission.Take(bytes);
        _timer = engine.Time.CreateTimer(_ => Free(), null, MaxLife, Timeout.InfiniteTimeSpan);
    }

    public static void Charge(StoreEngine engine, IBudgetedAnswer answer)
    {
        if (answer.ValueBytes is > EngineLimits.SmallValue and var bytes)
            answer.Attach(new() { Memory = new UnsentAnswer(engine, bytes) });
    }

    public void Dispose()
    {
        _timer.Dispose();
        Free();
    }

    private void Free() => _admission.Return(Interlocked.Exchange(ref _bytes, 0));
}
