using System.Collections.Concurrent;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Hosts;

/// <summary>The environment of a real process; it counts the hellos that peers have answered.</summary>
internal sealed class CountedHellos
{
    private readonly ConcurrentDictionary<NodeId, int> _answered = [];

    /// <summary>Hellos of other nodes that this one has answered.</summary>
    public int AnsweredBy(string node) => _answered.GetValueOrDefault(NodeId.Parse(node));

    public IPeerTransport Transport(NodeId peer, IPeerTransport real) => new Counting(
        real, () => _answered.AddOrUpdate(peer, 1, (_, count) => count + 1));

    private sealed class Counting(IPeerTransport transport, Action count) : IPeerTransport
    {
        public async Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation)
        {
            var theirs = await transport.IntroduceAsync(mine, cancellation);
            count();
            return theirs;
        }

        public Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation) =>
            transport.OpenAsync(sender, cancellation);

        public void Dispose() => transport.Dispose();
    }
}
