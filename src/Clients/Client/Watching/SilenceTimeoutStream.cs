
namespace OrleansKv.Client;

/// <summary>A stream of server-sent events whose reads throw if nothing arrives for too long.</summary>
/// <param name="betweenEvents">Called before a read if everything that was read so far is whole events.</param>
internal sealed class SilenceTimeoutStream(
    Stream inner, TimeSpan silence, TimeProvider time, Action betweenEvents) : Stream
{
    private byte _last;
    private bool _isBetweenEvents;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="IOException">Nothing arrived in time.</exception>
    public override async ValueTask<int> ReadAsync(
        Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isBetweenEvents) betweenEvents();
        using var timeout = new CancellationTokenSource(silence, time);
        using var linked =
            CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var read = await inner.ReadAsync(buffer, linked.Token).ConfigureAwait(false);
            if (read > 0) NoteEnd(buffer.Span[..read]);
            return read;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"silent for {silence.TotalSeconds:0.#} s");
        }
    }

    public override Task<int> ReadAsync(
        byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <summary>Records whether the bytes read so far end with an empty line, which terminates an event.</summary>
    private void NoteEnd(ReadOnlySpan<byte> read)
    {
        var beforeLast = read.Length > 1 ? read[^2] : _last;
        _last = read[^1];
        _isBetweenEvents = _last == '\n' && beforeLast == '\n';
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }
}
