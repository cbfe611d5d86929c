using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections.Features;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>
/// Writes a connection's replies in request order, and flushes those of one batch together. A client that stops reading
/// is disconnected after the same timeout as over HTTP.
/// </summary>
/// <param name="broken">Is called when nothing more can be sent.</param>
internal sealed class ReplySender(RedisSession session, CommandPipeline pipeline, RedisNode node, Action broken)
{
    private readonly PipeWriter _output = session.Connection.Transport.Output;
    private long _unflushed;
    private long _charged;
    private bool _isBroken;

    /// <summary>
    /// How many bytes are written before a flush. They stay in memory until the client takes them, so the chunks shrink
    /// early enough that sending one message to many subscribers does not make memory scarce.
    /// </summary>
    private int ChunkBytes =>
        node.Admission.Bytes < node.Limits.MaxRequestBytes / 8 ? EngineLimits.SentAtATime : node.Clients.FairShare;

    /// <returns>Completes when every command of the connection has ended.</returns>
    public async Task RunAsync()
    {
        var replies = pipeline.Replies;
        while (await replies.WaitToReadAsync())
            while (replies.TryRead(out var slot))
            {
                if (slot is null)
                {
                    if (!replies.TryPeek(out var next) || next is not { Task.IsCompleted: true }) await FlushAsync();
                    continue;
                }
                await pipeline.ReachAsync(slot);
                if (!slot.Unwanted.IsCancellationRequested) await WriteAsync(slot.Reply, slot.IsResp3);
                pipeline.Sent(slot);
            }
        node.Admission.Return(_charged);
    }

    private async ValueTask WriteAsync(RespReply reply, bool isResp3)
    {
        if (_unflushed >= ChunkBytes) await FlushAsync();
        if (_isBroken) return;
        if (reply.Size <= ChunkBytes)
        {
            RespWriter.Write(_output, reply, isResp3);
            Wrote(reply.Size);
            return;
        }
        RespWriter.WriteHead(_output, reply, isResp3);
        for (var rest = reply.Bytes; !rest.IsEmpty && !_isBroken;)
        {
            var part = rest[..Math.Min(rest.Length, ChunkBytes)];
            _output.Write(part.Span);
            Wrote(part.Length);
            rest = rest[part.Length..];
            await FlushAsync();
        }
        if (!_isBroken) RespWriter.WriteEnd(_output, reply);
        foreach (var item in reply.Items) await WriteAsync(item, isResp3);
    }

    /// <summary>Charges the connection's copy of a reply, which outlives the reply, until the next flush.</summary>
    private void Wrote(long bytes)
    {
        _unflushed += bytes;
        if (_unflushed <= EngineLimits.FreeOutput) return;
        node.Admission.Take(_unflushed - _charged);
        _charged = _unflushed;
    }

    private async ValueTask FlushAsync()
    {
        if (_isBroken) return;
        try
        {
            var flush = _output.FlushAsync();
            if (!(flush.IsCompleted ? await flush : await InTimeAsync(flush.AsTask())).IsCompleted) return;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The client is gone. Whatever TLS or the socket throws, keep draining the replies to release their memory.
        }
        finally
        {
            if (_charged > 0) node.Admission.Return(_charged);
            (_unflushed, _charged) = (0, 0);
        }
        _isBroken = true;
        session.Connection.Abort();
        broken();
    }

    private async Task<FlushResult> InTimeAsync(Task<FlushResult> flush)
    {
        var socket = session.Connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        if (await node.Engine.Readers.WaitAsync(
            flush, () => TcpProgress.AcknowledgedBytes(socket), () => node.Admission.IsScarce(isListing: false)))
            return await flush;
        if (session.Subscriptions.Count > 0) session.CloseSubscriber("it stopped reading");
        session.Connection.Abort(); // ends the flush
        await flush;
        return new(isCanceled: false, isCompleted: true);
    }
}
