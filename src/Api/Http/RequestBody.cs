using System.Buffers;
using System.IO.Pipelines;
using System.Numerics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>
/// A request's body in a pooled buffer. The buffer grows with the bytes that arrive, not with the length that the
/// client claims, and stays within the <see cref="Reservation.Copies"/> of them that the request is charged.
/// </summary>
internal sealed class RequestBody : IDisposable
{
    /// <summary>
    /// The pool of buffers above <see cref="ApiLimits.KeptBuffer"/>. After a flood, the shared pool keeps dozens of
    /// each size, which is more than a small node has.
    /// </summary>
    private static readonly ArrayPool<byte> LargeBuffers = MemoryLimit.Share < 1
        ? ArrayPool<byte>.Create(Limits.ValueBytes, maxArraysPerBucket: 4)
        : ArrayPool<byte>.Shared;

    private static readonly TimeSpan ScarceTimeout = TimeSpan.FromSeconds(EngineLimits.ScarceSeconds);

    private byte[] _buffer = [];
    private int _length;

    /// <summary>Null until the body has had to wait while memory was scarce.</summary>
    private SenderPace? _pace;

    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(0, _length);

    /// <summary>Reads a request's whole body, buffering no more than the limit.</summary>
    /// <param name="tooLong">Creates the error for a body that exceeds the limit.</param>
    public static async ValueTask<Parsed<RequestBody>> ReadAsync(
        HttpContext context, int limit, Func<Problem> tooLong)
    {
        var request = context.Request;
        if (request.ContentLength > limit) return tooLong();
        var body = new RequestBody();
        var isRead = false;
        try
        {
            if (await body.FillAsync(context, limit, tooLong) is { } problem) return problem;
            isRead = true;
            return body;
        }
        finally
        {
            if (!isRead) body.Dispose();
        }
    }

    /// <summary>Rejects a body on a request that takes none, instead of silently ignoring it.</summary>
    public static async ValueTask<Problem?> UnwantedAsync(HttpContext context, string refusal)
    {
        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }) return null;
        var read = await ReadAsync(context, 0, () => Problems.BadRequest(refusal));
        read.Value?.Dispose();
        return read.Problem;
    }

    public void Dispose()
    {
        PoolOf(_buffer.Length).Return(_buffer);
        _buffer = [];
        _length = 0;
    }

    private static ArrayPool<byte> PoolOf(int length) =>
        length <= ApiLimits.KeptBuffer ? ArrayPool<byte>.Shared : LargeBuffers;

    private async ValueTask<Problem?> FillAsync(HttpContext context, int limit, Func<Problem> tooLong)
    {
        var reader = context.Request.BodyReader;
        while (true)
        {
            var read = await ReadAsync(context, reader);
            _pace?.Received(read.Buffer.Length);
            var problem = _length + read.Buffer.Length > limit ? tooLong()
                : read.IsCanceled ? Problems.Overloaded()
                : RequestBudget.TryTake(context, read.Buffer.Length) ? null
                : Problems.Overloaded();
            if (problem is null) Append(read.Buffer);
            reader.AdvanceTo(read.Buffer.End);
            if (problem is not null) return problem;
            if (read.IsCompleted) return RequestBudget.TryStart(context, _length) ? null : Problems.Overloaded();
        }
    }

    /// <summary>
    /// Reads the next part of the body. The read is canceled if the client is too slow while memory is scarce.
    /// </summary>
    private async ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(HttpContext context, PipeReader reader)
    {
        try
        {
            var next = reader.ReadAsync();
            if (next.IsCompleted || !RequestBudget.IsScarce(context)) return await next;
            var reading = next.AsTask();
            _pace ??= SlowClients.PaceOfBody(context);
            if (!await _pace.WaitAsync(reading, ScarceTimeout)) reader.CancelPendingRead();
            return await reading;
        }
        catch (Exception e) when (e is not BadHttpRequestException
            && e is IOException or OperationCanceledException)
        {
            throw new ClientGoneException(e);
        }
    }

    private void Append(in ReadOnlySequence<byte> bytes)
    {
        var length = _length + (int)bytes.Length;
        if (length > _buffer.Length)
        {
            var capacity = (int)BitOperations.RoundUpToPowerOf2((uint)length);
            var larger = PoolOf(capacity).Rent(capacity);
            Bytes.CopyTo(larger);
            PoolOf(_buffer.Length).Return(_buffer);
            _buffer = larger;
        }
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length = length;
    }
}

/// <summary>The connection ended in the middle of a request's body. No answer is needed.</summary>
internal sealed class ClientGoneException(Exception cause) : IOException(cause.Message, cause);
