using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>
/// The read loop of one Redis connection: parses requests, checks permissions and limits, and starts the commands.
/// </summary>
internal sealed class RespConnection : IDisposable
{
    private readonly ConnectionContext _connection;
    private readonly RedisNode _node;
    private readonly RespParser _parser;
    private readonly CommandPipeline _pipeline;
    private readonly RedisSession _session;
    private readonly SenderPace _pace;

    /// <summary>Cancels the connection's read loop. Commands that have started are still answered.</summary>
    private readonly CancellationTokenSource _end;

    /// <summary>The bytes that the partly received request has taken from the node's memory budget.</summary>
    private long _taken;

    public RespConnection(ConnectionContext connection, RedisNode node)
    {
        (_connection, _node) = (connection, node);
        _end = CancellationTokenSource.CreateLinkedTokenSource(
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default);
        _parser = new(Limits.ValueBytes, node.Limits.MaxBatchBytes);
        var client = new ClientId(RedisSession.AddressOf(connection), Holder: null);
        _pipeline = new(node, client, node.Hosting.Activity(connection));
        _session = new(connection, node, _pipeline, Close, _pipeline.IdleMark);
        var socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        _pace = new(node.Time, () => TcpProgress.HasUnreadBytes(socket));
    }

    public async Task RunAsync()
    {
        var sending = new ReplySender(_session, _pipeline, _node, _end.Cancel).RunAsync();
        _node.Clients.Add(_session);
        try
        {
            await ReadAsync(_connection.Transport.Input);
        }
        catch (RespException e)
        {
            _pipeline.Answer(RespReply.Error(e.Message));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client is gone, or the node stops.
        }
        finally
        {
            _node.Clients.Remove(_session);
            Release();
            _session.Transaction.End();
            await _session.Subscriptions.EndAllAsync();
            _pipeline.Complete();
            await sending;
        }
    }

    public void Dispose() => _end.Dispose();

    private void Close()
    {
        try
        {
            _end.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The connection has already ended.
        }
    }

    private async Task ReadAsync(PipeReader input)
    {
        for (var unconsumed = 0L; ;)
        {
            var isInRequest = unconsumed > 0 || _parser.IsInRequest;
            var read = await (isInRequest ? ReadRestAsync(input) : input.ReadAsync(_end.Token));
            var buffer = read.Buffer;
            _pace.Received(buffer.Length - unconsumed);
            while (!buffer.IsEmpty)
            {
                if (!_pipeline.HasRoom && buffer.Length < read.Buffer.Length)
                {
                    // Release the input of the started commands first, because nothing accounts for it.
                    input.AdvanceTo(buffer.Start);
                    await _pipeline.WaitForRoomAsync();
                    read = await input.ReadAsync(_end.Token);
                    buffer = read.Buffer;
                }
                else if (!_pipeline.HasRoom) await _pipeline.WaitForRoomAsync();
                if (_end.IsCancellationRequested) return;
                _parser.IsAnonymous = _session.IsAnonymous;
                if (_parser.TryRead(ref buffer, out var request))
                {
                    _pace.Restart();
                    if (IsHttp(request)) return;
                    await StartAsync(request);
                }
                else if (TryReserve(_parser.Holds(buffer.Length))) break;
                else _parser.Refuse(CommandException.Overloaded); // the next turn skips what has arrived of it
            }
            if (read.IsCompleted) return;
            unconsumed = buffer.Length;
            _pipeline.EndBatch();
            input.AdvanceTo(buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>
    /// Reads more of a partly received request. Each part has a deadline, because a stalled client would hold memory.
    /// </summary>
    private async ValueTask<System.IO.Pipelines.ReadResult> ReadRestAsync(PipeReader input)
    {
        var next = input.ReadAsync(_end.Token);
        if (next.IsCompleted) return await next;
        var reading = next.AsTask();
        var isScarce = _taken > EngineLimits.SentAtATime && _node.Admission.IsScarce(isListing: false);
        var seconds = isScarce ? EngineLimits.ScarceSeconds : _node.Limits.HeaderSeconds;
        if (await _pace.WaitAsync(reading, TimeSpan.FromSeconds(seconds))) return await reading;
        await _end.CancelAsync();
        await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new RespException("the rest of the request did not arrive in time");
    }

    /// <summary>Sets the charge for the unfinished request.</summary>
    /// <returns>False if the node has no memory for the request. Nothing is charged then.</returns>
    private bool TryReserve(long bytes)
    {
        // Never drop a request that is still this small: it may be a MULTI or an EXEC, which must not go unnoticed.
        if (bytes <= Math.Max(_taken, RedisLimits.NameBytes)) _node.Admission.Take(bytes - _taken);
        else if (!_node.Admission.TryTake(bytes - _taken))
        {
            Release();
            return false;
        }
        _taken = bytes;
        return true;
    }

    private void Release()
    {
        _node.Admission.Return(_taken);
        _taken = 0;
    }

    private async ValueTask StartAsync(RespRequest request)
    {
        RedisCall? call = null;
        try
        {
            if (request.Refusal is { } refusal) throw refusal;
            call = new(_node, _session, CommandTable.Find(request.Arguments), request.Arguments);
            if (!_node.Admission.IsWithinRate(_session.Address))
                throw CommandException.NotDone(
                    "There are too many requests from this address: send fewer, or raise maxRequestsPerSecond.");
            call.Check(call.Command.Role == Role.None ? null : await _session.CallerAsync());
            _node.Clients.CountCommand();
            if (_session.Transaction.Take(call, request.Size) is { } reply)
            {
                Release();
                _pipeline.Answer(reply);
                return;
            }
            if (call.Keys.Length > 0) _node.Admission.CountServed();
            if (call.Command.RunsAlone) await _pipeline.WaitForAllAsync();
            var bytes = RedisLimits.SlotBytes + request.Size + call.Overhead + (call.Queued?.Memory ?? 0);
            if (!_pipeline.TryAdmit(bytes - _taken)) await _pipeline.AdmitAsync(bytes - _taken);
            _taken = 0;
            var running = _pipeline.Start(call, bytes);
            if (call.Command.RunsAlone) await running;
        }
        catch (CommandException e)
        {
            Release();
            _session.Transaction.Refused(call, request.RefusedName);
            _session.NoteOutcome(call, e.Reply);
            _pipeline.Answer(e.Reply);
            // Close after a refused SELECT, or the commands already sent after it would run in the wrong database.
            if (call?.Command.Name == "select" && e.Kind == ErrorKind.TryAgain) Close();
        }
    }

    /// <summary>
    /// Whether a request looks like HTTP, which closes the connection. Any web page can make a browser send a POST to
    /// this port, and its body would run as commands. With a method such as SET, so would its first line.
    /// </summary>
    private static bool IsHttp(RespRequest request) => request.Arguments is [var name, ..]
        && (Ascii.EqualsIgnoreCase(name, "POST"u8) || Ascii.EqualsIgnoreCase(name, "Host:"u8)
            || (request is { IsInline: true, Arguments: [_, _, var last] } && last.AsSpan().StartsWith("HTTP/1."u8)));
}
