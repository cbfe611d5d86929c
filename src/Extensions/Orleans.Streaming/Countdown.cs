using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>A cancellation token that fires a given time after Start is called, or on disposal.</summary>
internal sealed class Countdown : IDisposable
{
    private readonly CancellationTokenSource _source = new(Timeout.InfiniteTimeSpan, RealTime.Clock);

    public CancellationToken Token => _source.Token;

#pragma warning disable RS0030 // the source has its clock
    public void Start(TimeSpan time) => _source.CancelAfter(time);
#pragma warning restore RS0030

    public void Dispose() => _source.Cancel();
}
