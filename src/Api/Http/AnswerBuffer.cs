using System.Buffers;

namespace OrleansKv.Api.Http;

/// <summary>
/// The bytes of one answer. A large answer is kept in pieces, because doubling one array would take up to four times
/// its size, which the memory budget does not cover.
/// </summary>
internal sealed class AnswerBuffer : IBufferWriter<byte>
{
    private readonly List<ReadOnlyMemory<byte>> _earlier = [];
    private byte[] _current = new byte[1024];
    private int _used;

    public long Length { get; private set; }

    /// <summary>The pieces before <see cref="Last"/>, in order.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Earlier => _earlier;

    public ReadOnlyMemory<byte> Last => _current.AsMemory(0, _used);

    public void Advance(int count)
    {
        _used += count;
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = _used + Math.Max(1, sizeHint);
        if (needed <= _current.Length) return _current.AsMemory(_used);
        if (needed <= ApiLimits.KeptBuffer)
        {
            Array.Resize(ref _current, Math.Clamp(2 * _current.Length, needed, ApiLimits.KeptBuffer));
            return _current.AsMemory(_used);
        }
        _earlier.Add(Last);
        // The extra room is for the members that follow a large value.
        _current = GC.AllocateUninitializedArray<byte>(Math.Max(ApiLimits.KeptBuffer, sizeHint + 1024));
        _used = 0;
        return _current;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>Empties the buffer for another answer, unless it has grown too large to keep.</summary>
    public bool TryReset()
    {
        if (_earlier.Count > 0) return false;
        Length = _used = 0;
        return true;
    }
}
