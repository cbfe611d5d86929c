using System.Net;

namespace OrleansKv.Client;

/// <summary>
/// The body of a change, which records whether the handler has begun to send it. The state of a connection does not
/// tell: a waiting request takes any connection that becomes free, and may never open one of its own.
/// </summary>
internal sealed class RequestContent(ReadOnlyMemory<byte> body) : HttpContent
{
    private State _state;

    private enum State
    {
        Waiting,
        Begun,
        Withdrawn,
    }

    /// <summary>Whether the request is still waiting for a connection.</summary>
    public bool IsWaiting => _state == State.Waiting;

    /// <summary>
    /// Whether holding back the body keeps a node from applying the change. If the body is empty, the headers alone
    /// are a complete request, and a handler may send those first.
    /// </summary>
    public bool CanBeWithdrawn => !body.IsEmpty;

    /// <summary>Ensures that the change is never sent, unless it is too late for that.</summary>
    /// <returns>True if no node can apply this request, now or later.</returns>
    public bool TryWithdraw() =>
        CanBeWithdrawn && Interlocked.CompareExchange(ref _state, State.Withdrawn, State.Waiting) != State.Begun;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        Begin();
        return stream.WriteAsync(body, cancellationToken).AsTask();
    }

    protected override void SerializeToStream(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        Begin();
        stream.Write(body.Span);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = body.Length;
        return true;
    }

    private void Begin()
    {
        if (Interlocked.CompareExchange(ref _state, State.Begun, State.Waiting) == State.Withdrawn)
            throw new IOException("The request was withdrawn before it was sent.");
    }
}
