using System.Threading.Channels;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// Batches messages into frames while the previous frame is being sent: [length][CRC-32C][identity, stamp, messages]. A
/// large message gets its own frame, and small ones that arrived meanwhile are sent first, so a small message never
/// waits for more than one large one.
/// </summary>
/// <param name="stamp">
/// Returns the sender's boot id and last synced change number. It is called when a frame is closed, so the number
/// covers every reply in the frame.
/// </param>
/// <param name="shared">
/// A limit on unsent bytes that this stream shares with others; null if only its own limit applies.
/// </param>
internal sealed class FrameSender(FrameIdentity identity, Func<FrameStamp> stamp, SendBudget? shared = null)
{
    /// <summary>
    /// The size beyond which a frame is closed, so that the peer can process it while the next one is filled.
    /// </summary>
    private const int FrameTarget = 1024 * 1024;

    /// <summary>
    /// The size beyond which a message gets its own frame. Sending that much takes half a millisecond at 1 Gbit/s.
    /// </summary>
    private const int LargeMessage = 64 * 1024;

    /// <summary>The most bytes that may wait. Further messages are dropped, and the peer catches up later.</summary>
    private static readonly int MaxWaiting = (int)(32 * 1024 * 1024 * Math.Max(0.5, MemoryLimit.Share));

    /// <summary>A buffer that has grown beyond this is released after it is sent.</summary>
    private const int KeptBuffer = 4 * 1024 * 1024;

    private const int FirstBuffer = 64 * 1024;
    private const int Header = 8;

    /// <summary>An upper bound on the bytes of a frame's header, identity and stamp.</summary>
    private const int HeaderRoom = 64;

    private readonly Lock _gate = new();
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    /// <summary>Frames with one large message each; they have no stamp and checksum yet.</summary>
    private readonly Queue<ByteWriter> _large = new();

    private ByteWriter _filling = new(FirstBuffer);
    private ByteWriter _sending = new(FirstBuffer);

    /// <summary>
    /// The buffer of the last large frame, kept for reuse. Allocating one for each frame would cause more full garbage
    /// collections.
    /// </summary>
    private ByteWriter? _spare;
    private int _frameStart = -1;
    private int _largeBytes;

    /// <summary>The offset of the stamp in a frame; the same for all frames, which share one identity.</summary>
    private int _stampAt;
    private bool _stopped;

    /// <summary>Bytes of this stream that count in the shared budget.</summary>
    private long _counted;
    private long _writes;

    public FrameIdentity Identity => identity;

    /// <summary>
    /// A counter that is incremented before and after each write to the stream, so it is odd while a write is in
    /// progress.
    /// </summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>Encodes a message, and queues it for sending.</summary>
    /// <returns>False when too many bytes are waiting, or the stream has ended.</returns>
    public bool TryAdd<T>(long id, T message, Action<ByteWriter, T> encode)
    {
        lock (_gate)
        {
            if (_stopped || _filling.Length + _largeBytes > MaxWaiting || shared is { IsUsedUp: true }) return false;
            var before = _filling.Length;
            if (_frameStart < 0) _frameStart = OpenFrame(_filling);
            var start = _filling.Length;
            try
            {
                _filling.Number(id);
                encode(_filling, message);
            }
            catch
            {
                // Half a message in a frame would end the stream for all other messages.
                Withdraw(before);
                throw;
            }
            if (_filling.Length - start > LargeMessage)
            {
                SetApart(_filling.Written[start..]);
                Withdraw(before);
            }
            else
            {
                Charge(_filling.Length - before);
                if (_filling.Length - _frameStart > FrameTarget) CloseFrame();
            }
        }
        _signal.Writer.TryWrite(true);
        return true;
    }

    /// <summary>Writes frames until canceled.</summary>
    /// <exception cref="IOException">The stream broke.</exception>
    public async Task RunAsync(Stream output, CancellationToken cancellation)
    {
        // A wait that takes the token would allocate for every frame.
        using var stop = cancellation.Register(() => _signal.Writer.TryComplete());
        try
        {
            while (await _signal.Reader.WaitToReadAsync(CancellationToken.None))
            {
                _signal.Reader.TryRead(out _);
                var large = Swap();
                if (_sending.Length == 0 && large is null) continue;
                Interlocked.Increment(ref _writes);
                if (_sending.Length > 0) await output.WriteAsync(_sending.WrittenMemory, cancellation);
                if (large is not null) await output.WriteAsync(large.WrittenMemory, cancellation);
                await output.FlushAsync(cancellation);
                Interlocked.Increment(ref _writes);
                lock (_gate)
                {
                    Charge(-_sending.Length - (large?.Length ?? 0));
                    _spare = large ?? _spare;
                }
            }
            cancellation.ThrowIfCancellationRequested();
        }
        finally
        {
            lock (_gate)
            {
                _stopped = true;
                Charge(-_counted);
            }
        }
    }

    private void Charge(long bytes)
    {
        _counted += bytes;
        shared?.Add(bytes);
    }

    /// <summary>Moves all waiting small messages to <see cref="_sending"/>.</summary>
    /// <returns>The frame to send after it; null if no large message waits.</returns>
    private ByteWriter? Swap()
    {
        lock (_gate)
        {
            if (_frameStart >= 0) CloseFrame();
            if (_sending.Length > KeptBuffer) _sending = new(FirstBuffer);
            (_filling, _sending) = (_sending, _filling);
            _filling.Clear();
            if (!_large.TryDequeue(out var large)) return null;
            _largeBytes -= large.Length;
            FinishFrame(large, 0);
            if (_large.Count > 0) _signal.Writer.TryWrite(true);
            return large;
        }
    }

    private void SetApart(ReadOnlySpan<byte> message)
    {
        var frame = _spare ?? new(message.Length + HeaderRoom);
        _spare = null;
        frame.Clear();
        OpenFrame(frame);
        frame.Raw(message);
        _large.Enqueue(frame);
        _largeBytes += frame.Length;
        Charge(frame.Length);
    }

    /// <summary>Truncates the buffer to an earlier length, which also discards a frame that was opened there.</summary>
    private void Withdraw(int before)
    {
        _filling.Truncate(before);
        if (_frameStart == before) _frameStart = -1;
    }

    /// <returns>The offset of the new frame in the buffer.</returns>
    private int OpenFrame(ByteWriter to)
    {
        var start = to.Length;
        to.UInt64(0);
        identity.Write(to);
        _stampAt = to.Length - start;
        to.Skip(FrameStamp.Bytes);
        return start;
    }

    private void CloseFrame()
    {
        FinishFrame(_filling, _frameStart);
        _frameStart = -1;
    }

    private void FinishFrame(ByteWriter frames, int start)
    {
        stamp().Write(frames.Patch(start + _stampAt, FrameStamp.Bytes));
        var payload = frames.Written[(start + Header)..];
        frames.PatchUInt32(start, (uint)payload.Length);
        frames.PatchUInt32(start + 4, Crc32C.Of(payload));
    }
}
