using System.IO.Pipelines;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Hosts;

/// <summary>A real transport to a peer that seems to run the program of this feature level.</summary>
internal sealed class AnnouncedLevel(IPeerTransport real, Func<int> level) : IPeerTransport
{
    public Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation) =>
        real.IntroduceAsync(mine, cancellation);

    public async Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation) =>
        new Announced(await real.OpenAsync(sender, cancellation), level());

    public void Dispose() => real.Dispose();

    private sealed class Announced(IPeerStream stream, int level) : IPeerStream
    {
        public PipeReader Input => stream.Input;

        public int Level => level;

        public bool TakesTraces => stream.TakesTraces;

        public bool TakesShareTerms => stream.TakesShareTerms;

        public ValueTask DisposeAsync() => stream.DisposeAsync();
    }
}
