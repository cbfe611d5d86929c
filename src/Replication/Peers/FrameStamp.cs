using System.Buffers.Binary;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The part of a frame that identifies the sending process, and says how far its disk is synced. Peers use it to detect
/// a disk that later loses data (rule R39).
/// </summary>
/// <param name="Start">
/// The random id of the sender's current boot; empty if the sender is a non-voter, and so may only read.
/// </param>
/// <param name="Change">The change number up to which its disk is synced.</param>
internal readonly record struct FrameStamp(Guid Start, long Change)
{
    internal const int Bytes = ByteWriter.GuidBytes + sizeof(ulong);

    internal void Write(Span<byte> to)
    {
        Start.TryWriteBytes(to);
        BinaryPrimitives.WriteUInt64LittleEndian(to[ByteWriter.GuidBytes..], (ulong)Change);
    }

    internal static FrameStamp Read(ref ByteReader from)
    {
        var start = from.Guid();
        var change = from.UInt64();
        return change <= Limits.LastChange
            ? new(start, (long)change)
            : throw new CodecException($"{change} is not a change number.");
    }
}
