using System.IO.Pipelines;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>A stream that a peer opened: receives its requests and sends the replies.</summary>
/// <param name="sender">The node whose certificate the connection has; null without TLS.</param>
internal sealed class PeerSession(
    ILocalNode self, FrameIdentity identity, ILogger log, SendBudget? replies = null, NodeId? sender = null)
{
    private static readonly PeerReply.Unreachable ReadsOnly = new("The sender has no vote: it may only read.");

    private readonly FrameSender _sender = new(identity, () => self.Stamp, replies);
    private bool _mayPropose;
    private long _heard;

    /// <summary>The number of requests received.</summary>
    public long Heard => Volatile.Read(ref _heard);

    /// <summary>
    /// A counter that is odd while replies are being written to the stream; see <see cref="FrameSender.Writes"/>.
    /// </summary>
    public long Writes => _sender.Writes;

    /// <returns>Completes when the stream has ended, from either side.</returns>
    /// <exception cref="CodecException">A frame was refused: end the connection.</exception>
    public async Task RunAsync(PipeReader input, Stream output, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sending = SendAsync(output, ended);
        try
        {
            await new FrameReader(identity, OnFrame, OnRequest).RunAsync(input, ended.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The peer closed the stream; its link will reconnect.
        }
        finally
        {
            End(ended);
            await sending;
        }
    }

    /// <summary>Cancels synchronously: the registered callbacks only close a stream.</summary>
    private static void End(CancellationTokenSource ended) => ended.Cancel();

    private void OnRequest(long id, ref ByteReader body)
    {
        var request = PeerRequestCodec.Read(ref body, identity.ConfigurationEpoch);
        Volatile.Write(ref _heard, _heard + 1);
        var responder = new Responder(this, id);

        // A non-voter could reuse a ballot for a different entry, or spread a clear of its own (rules R36 and R172).
        if (!_mayPropose && !NonVoterRequests.IsAllowed(request, self.ClearEpoch)) responder.Respond(ReadsOnly);
        else if (request is PeerRequest.Protocol protocol) self.Answer(protocol, responder);
        else self.Answer(request, responder.Respond);
    }

    /// <summary>
    /// Checks the sender of a frame, and decides whether it may propose. A proposer counts its own vote too, so it must
    /// run on the newest known boot of its disk, not on an older copy that has lost promises (rule R38). A sender that
    /// declares no vote may still read.
    /// </summary>
    private void OnFrame(FrameStamp stamp)
    {
        if (self.Identity != identity) throw FrameIdentity.Changed();
        if (sender is { } name && !self.IsOfCluster(name)) throw new IOException($"{name} is not in the cluster.");
        var node = self.Saw(stamp);
        _mayPropose = node is not null && (sender is null || sender == node);
        if (!_mayPropose && stamp.Start != Guid.Empty)
            throw new IOException("The sender has restarted since it introduced itself, or claims to be another node.");
    }

    /// <summary>
    /// Queues a reply for sending. Usually called on the thread of the writer. A reply is dropped when too many bytes
    /// are waiting.
    /// </summary>
    private void Reply(long id, PeerReply reply)
    {
        try
        {
            _sender.TryAdd(id, reply, PeerReplyCodec.Write);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Log.OwnReplyDropped(log, e);
        }
    }

    /// <summary>Sends the replies. If that fails, it ends the whole stream.</summary>
    private async Task SendAsync(Stream output, CancellationTokenSource ended)
    {
        try
        {
            await _sender.RunAsync(output, ended.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            End(ended); // already canceled, or the peer closed the stream
        }
    }

    private sealed class Responder(PeerSession session, long id) : IReplyReceiver
    {
        public void Respond(PeerReply reply) => session.Reply(id, reply);

        public void Receive(NodeId from, Reply reply) => Respond(PeerReply.From(reply));
    }
}
