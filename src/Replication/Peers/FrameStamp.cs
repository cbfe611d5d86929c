using System.Buffers.Binary;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>Who sends a frame, and how much of its state is on stable storage at that time (rule R39).</summary>
/// <param name="Start">
/// The start of the sender; empty if it has no vote: then it counts nothing of its own, and only reads.
/// </param>
/// <param name="Change">The change number up to which its disk is synced.</param>
public readonly record struct FrameStamp(Guid Start, long Change)
{
    internal const int Bytes = ByteWriter.GuidBytes + sizeof(ulong);

    internal void Write(Span<byte> to)
    {
        Start.TryWriteBytes(to);
        BinaryPrimitives.WriteUInt64LittleEndian(to[ByteWriter.GuidBytes..], (ulong)Change);
    }

    internal static FrameStamp Read(ref ByteReader from)
    {
        var (start, change) = (from.Guid(), from.UInt64());
        return change <= Limits.LastChange
            ? new(start, (long)change)
            : throw new CodecException($"{change} is not a change number.");
    }
}
