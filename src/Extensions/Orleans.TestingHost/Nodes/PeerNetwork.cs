using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.Extensions.Logging;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>The real connections between the replicas, which can be cut.</summary>
internal sealed class PeerNetwork
{
    private readonly ConcurrentDictionary<NodeId, bool> _cutOff = [];

    public bool IsCutOff(NodeId node) => _cutOff.GetValueOrDefault(node);

    public bool Connects(NodeId one, NodeId other) => !IsCutOff(one) && !IsCutOff(other);

    /// <summary>
    /// Cuts a node off, or reconnects it. An open stream breaks at its next reply, at the latest after the next ping.
    /// </summary>
    public void SetCutOff(NodeId node, bool isCutOff) => _cutOff[node] = isCutOff;

    public INodeEnvironment Around(NodeId self, INodeEnvironment real) => new Machine(real, peer =>
    {
        if (!Connects(self, peer)) throw new IOException($"The test has cut the connection from {self} to {peer}.");
    });

    /// <param name="check">Throws while the way to a peer is cut.</param>
    private sealed class Machine(INodeEnvironment real, Action<NodeId> check) : INodeEnvironment
    {
        public IWriterThread Thread(string name) => real.Thread(name);

        public void Offload(Action work) => real.Offload(work);

        public IPeerTransport Transport(NodeId peer, string address) =>
            new CutTransport(real.Transport(peer, address), () => check(peer));

        public IPeerServer Server(ILocalNode self, ILoggerFactory logs) => real.Server(self, logs);
    }

    private sealed class CutTransport(IPeerTransport real, Action check) : IPeerTransport
    {
        public async Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation)
        {
            check();
            return await real.IntroduceAsync(mine, cancellation);
        }

        public async Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation)
        {
            check();
            return new CutStream(await real.OpenAsync(sender, cancellation), check);
        }

        public void Dispose() => real.Dispose();
    }

    private sealed class CutStream(IPeerStream real, Action check) : PipeReader, IPeerStream
    {
        public PipeReader Input => this;

        public int Level => real.Level;

        public override async ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken)
        {
            var read = await real.Input.ReadAsync(cancellationToken);
            check();
            return read;
        }

        public override bool TryRead(out System.IO.Pipelines.ReadResult result) => real.Input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => real.Input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
            real.Input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => real.Input.CancelPendingRead();

        public override void Complete(Exception? exception) => real.Input.Complete(exception);

        public ValueTask DisposeAsync() => real.DisposeAsync();
    }
}
