using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.TestKit;

/// <summary>Every wait ends immediately.</summary>
public sealed class SkippedTime : FakeTimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = base.CreateTimer(callback, state, dueTime, period);
        Advance(dueTime);
        return timer;
    }
}
