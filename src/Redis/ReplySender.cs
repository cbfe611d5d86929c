using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>
/// Writes a connection's replies in request order, and flushes those of one batch together. A client that stops reading
/// is disconnected after the same timeout as over HTTP.
/// </summary>
/// <param name="broken">Is called when nothing more can be sent.</param>
internal sealed class ReplySender(ConnectionContext connection, CommandPipeline pipeline, RedisNode node, Action broken)
{
    private readonly PipeWriter _output = connection.Transport.Output;
    private long _unflushed;
    private bool _isBroken;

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
    }

    private async ValueTask WriteAsync(RespReply reply, bool isResp3)
    {
        if (_unflushed >= EngineLimits.SentAtATime) await FlushAsync();
        if (_isBroken) return;
        if (reply.Size <= EngineLimits.SentAtATime)
        {
            RespWriter.Write(_output, reply, isResp3);
            _unflushed += reply.Size;
            return;
        }
        RespWriter.WriteHead(_output, reply, isResp3);
        for (var rest = reply.Bytes; !rest.IsEmpty && !_isBroken;)
        {
            var part = rest[..Math.Min(rest.Length, EngineLimits.SentAtATime)];
            _output.Write(part.Span);
            rest = rest[part.Length..];
            await FlushAsync();
        }
        if (!_isBroken) RespWriter.WriteEnd(_output, reply);
        foreach (var item in reply.Items) await WriteAsync(item, isResp3);
    }

    private async ValueTask FlushAsync()
    {
        if (_isBroken) return;
        _unflushed = 0;
        try
        {
            var flush = _output.FlushAsync();
            if (!(flush.IsCompleted ? await flush : await InTimeAsync(flush.AsTask())).IsCompleted) return;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The client is gone. Whatever TLS or the socket throws, keep draining the replies to release their memory.
        }
        _isBroken = true;
        connection.Abort();
        broken();
    }

    private async Task<FlushResult> InTimeAsync(Task<FlushResult> flush)
    {
        var socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        if (await node.Engine.Readers.WaitAsync(
            flush, () => TcpProgress.AcknowledgedBytes(socket), () => node.Admission.IsScarce(isListing: false)))
            return await flush;
        connection.Abort(); // ends the flush
        await flush;
        return new(isCanceled: false, isCompleted: true);
    }
}
