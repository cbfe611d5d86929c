using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>
/// Charges the request lines and headers of one connection to <see cref="Admission.Connections"/>. The server buffers
/// and parses a head before any admission control sees it, and keeps its strings until it has parsed the next one.
/// </summary>
/// <remarks>It wraps the connection's input to see how far the server has read.</remarks>
internal sealed class RequestHeads(PipeReader input, PipeWriter output, StoreEngine engine) : PipeReader
{
    /// <summary>The length of a head that is not charged. It covers ordinary requests.</summary>
    private const int FreeBytes = 1024;

    /// <summary>The memory for each byte of a head: the target is kept as UTF-16, both raw and decoded.</summary>
    private const int Copies = 4;

    private readonly ByteBudget _budget = engine.Admission.Connections;
    private ReadOnlySequence<byte> _buffer;
    private long _consumed;

    /// <summary>The position in the input at which the next head begins, once the current body is skipped.</summary>
    private long _nextHead;

    private bool _isInRequest;
    private bool _isLastRequest;
    private bool _isRefused;

    /// <summary>The charge for the head that was parsed last.</summary>
    private long _parsed;

    /// <summary>The charge for the head that is arriving.</summary>
    private long _arriving;

    /// <summary>The connection middleware. It must come after TLS.</summary>
    public static ConnectionDelegate Meter(ConnectionDelegate next, StoreEngine engine) => async connection =>
    {
        var transport = connection.Transport;
        var heads = new RequestHeads(transport.Input, transport.Output, engine);
        connection.Features.Set(heads);
        connection.Transport = new Duplex(heads, transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
            heads._budget.Return(heads._parsed + heads._arriving);
        }
    };

    /// <summary>Marks the end of a head. <see cref="EndRequest"/> must follow.</summary>
    /// <returns>False if there was no memory for the head, and the request must be refused.</returns>
    public bool TryBeginRequest(HttpContext context)
    {
        if (_parsed > 0) _budget.Return(_parsed);
        (_parsed, _arriving) = (_arriving, 0);
        _nextHead = _consumed + Math.Min(context.Request.ContentLength ?? 0, int.MaxValue);
        _isInRequest = true;
        // Only closing the connection frees the strings, and idle connections must not use up the budget.
        if (_isRefused || (_parsed > 0 && _budget.IsScarce)) context.Response.Headers.Connection = "close";
        if (context.Request.ContentLength is null && RequestBudget.HasBody(context)) CheckChunkedBody(context);
        return !_isRefused;
    }

    public void EndRequest()
    {
        _nextHead = Math.Max(_nextHead, _consumed);
        _isInRequest = false;
    }

    public override ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var isHeadRefused = _isRefused && !_isInRequest && _consumed >= _nextHead;
        return isHeadRefused ? RefuseAsync(cancellationToken) : ReadOnAsync(cancellationToken);
    }

    public override bool TryRead(out System.IO.Pipelines.ReadResult result)
    {
        if (!input.TryRead(out result)) return false;
        _buffer = result.Buffer;
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_isInRequest && !_isLastRequest) Charge(_consumed + _buffer.Slice(0, examined).Length - _nextHead);
        _consumed += _buffer.Slice(0, consumed).Length;
        _buffer = default;
        input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<System.IO.Pipelines.ReadResult> ReadOnAsync(CancellationToken cancellation)
    {
        var read = await input.ReadAsync(cancellation);
        _buffer = read.Buffer;
        return read;
    }

    /// <summary>
    /// Answers an unfinished head with a 503, and ends the connection. The server itself can reject a head only as the
    /// client's mistake, which the client would not retry.
    /// </summary>
    private async ValueTask<System.IO.Pipelines.ReadResult> RefuseAsync(CancellationToken cancellation)
    {
        output.Write("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8);
        await output.FlushAsync(cancellation);
        throw new ConnectionAbortedException("The node has no memory for the headers.");
    }

    /// <summary>
    /// Ends the connection after this request if its chunked body has trailers, which the server would keep, or is left
    /// unread. The server skips the rest of a body only if there is memory for the trailers that may follow it.
    /// </summary>
    private void CheckChunkedBody(HttpContext context) => context.Response.OnStarting(() =>
    {
        var trailers = context.Features.GetRequiredFeature<IHttpRequestTrailersFeature>();
        if (trailers.Available && trailers.Trailers.Count == 0) return Task.CompletedTask;
        context.Response.Headers.Connection = "close";
        _isLastRequest = true;
        if (!trailers.Available) Charge(engine.Options.MaxHeaderBytes);
        return Task.CompletedTask;
    });

    private void Charge(long headBytes)
    {
        var more = (Copies * (headBytes - FreeBytes)) - _arriving;
        if (more <= 0) return;
        if (_budget.TryTake(more)) _arriving += more;
        else _isRefused = true;
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
