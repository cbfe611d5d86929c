using System.Buffers;
using System.Runtime.InteropServices;

namespace OrleansKv.Consensus;

/// <summary>
/// The bytes of a value that was appended to, with room for more, so that a series of appends does not copy the value
/// each time. Written bytes never change, so each earlier value of the series remains valid as a prefix.
/// </summary>
internal sealed class AppendBuffer : MemoryManager<byte>
{
    /// <summary>The longest value that is simply copied, which costs about as much as the rest of an append.</summary>
    private const int ShortBytes = 256;

    private readonly byte[] _bytes;
    private int _used;

    /// <remarks>The room is only an eighth, because caches count a value by its length.</remarks>
    private AppendBuffer(int length) =>
        (_bytes, _used) = (new byte[Math.Min(length + (length / 8), Limits.ValueBytes)], length);

    /// <summary>Concatenates two parts, which together must fit into a value.</summary>
    public static ReadOnlyMemory<byte> Join(ReadOnlyMemory<byte> start, ReadOnlySpan<byte> end)
    {
        var length = start.Length + end.Length;
        if (length <= ShortBytes) return (byte[])[.. start.Span, .. end];
        if (!MemoryMarshal.TryGetMemoryManager<byte, AppendBuffer>(start, out var buffer, out var offset, out _)
            || offset != 0 || !buffer.TryExtend(start.Length, length))
        {
            buffer = new(length);
            start.CopyTo(buffer._bytes);
        }
        end.CopyTo(buffer._bytes.AsSpan(start.Length));
        return buffer.CreateMemory(length);
    }

    public override Span<byte> GetSpan() => _bytes;

    public override MemoryHandle Pin(int elementIndex = 0) => _bytes.AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
        // The handle that Pin returns belongs to the array.
    }

    protected override bool TryGetArray(out ArraySegment<byte> segment)
    {
        segment = _bytes;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        // The array is left to the garbage collector.
    }

    /// <returns>False if there is no room, or another append has already continued from this end.</returns>
    private bool TryExtend(int end, int newEnd) =>
        newEnd <= _bytes.Length && Interlocked.CompareExchange(ref _used, newEnd, end) == end;
}
