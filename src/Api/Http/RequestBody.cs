using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>A request's body in a pooled buffer.</summary>
internal sealed class RequestBody : IDisposable
{
    private const int FirstBuffer = 4 * 1024;

    private byte[] _buffer;
    private int _length;

    private RequestBody(int expected) => _buffer = ArrayPool<byte>.Shared.Rent(expected);

    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(0, _length);

    /// <summary>Reads a request's whole body, buffering no more than the limit.</summary>
    /// <param name="tooLong">Creates the error for a body that exceeds the limit.</param>
    public static async ValueTask<Parsed<RequestBody>> ReadAsync(
        HttpContext context, int limit, Func<Problem> tooLong)
    {
        var request = context.Request;
        if (request.ContentLength > limit) return tooLong();
        // Content-Length is only a claim: the buffer grows with what actually arrives.
        var body = new RequestBody((int)Math.Min(request.ContentLength ?? FirstBuffer, 16 * FirstBuffer));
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
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        _length = 0;
    }

    private async ValueTask<Problem?> FillAsync(HttpContext context, int limit, Func<Problem> tooLong)
    {
        var reader = context.Request.BodyReader;
        while (true)
        {
            var read = await ReadAsync(context, reader, limit + 1 - _length);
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
    /// <param name="enough">The number of further bytes that would put the body over its limit.</param>
    private static async ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(
        HttpContext context, PipeReader reader, int enough)
    {
        try
        {
            if (!RequestBudget.IsScarce(context)) return await reader.ReadAsync();
            var reading = reader.ReadAtLeastAsync(Math.Min(enough, EngineLimits.SentAtATime)).AsTask();
            if (!await SlowClients.IsInTimeAsync(context, reading)) reader.CancelPendingRead();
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
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(length, 2 * _buffer.Length));
            Bytes.CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length = length;
    }
}

/// <summary>The connection ended in the middle of a request's body. No answer is needed.</summary>
internal sealed class ClientGoneException(Exception cause) : IOException(cause.Message, cause);
