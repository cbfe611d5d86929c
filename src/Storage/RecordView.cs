using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// A stored row whose key and entry are still bytes, for passes over many rows. It is valid only while it is visited.
/// </summary>
public readonly ref struct RecordView
{
    /// <exception cref="CodecException">The record is damaged.</exception>
    internal RecordView(ReadOnlySpan<byte> record)
    {
        var from = RecordEnvelope.Open(record);
        Name = from.Bytes(Limits.KeyBytes);
        (Change, _, _) = (from.Number(), from.Flag(), EntryCodec.ReadBallot(ref from));
        Accepted = EntryCodec.ReadBallot(ref from);
        if (!from.Flag()) return;
        var entry = from;
        EncodedEntry = entry.Take(entry.Remaining);
        (Epoch, Bytes) = (from.Number(), from.Remaining);
    }

    /// <summary>The key in UTF-8.</summary>
    public ReadOnlySpan<byte> Name { get; }

    /// <summary>None when the register was only promised.</summary>
    public Ballot Accepted { get; }

    /// <summary>The clear epoch of the entry.</summary>
    public long Epoch { get; }

    /// <summary>About the size of the entry; the same on all replicas.</summary>
    public int Bytes { get; }

    /// <summary>As <see cref="EntryCodec"/> writes it; empty if there is none.</summary>
    public ReadOnlySpan<byte> EncodedEntry { get; }

    /// <summary>It is decoded at each call.</summary>
    public Key Key => EntryCodec.KeyOf(Name);

    internal long Change { get; }

    /// <summary>Only a key that begins with "_/" can be a system key, so no other is decoded to find out.</summary>
    public long EpochOfKey(long epoch) => Name.StartsWith("_/"u8) ? ClearEpochs.Of(Key, epoch) : epoch;

    public Entry ToEntry()
    {
        var from = new ByteReader(EncodedEntry);
        return EntryCodec.Read(ref from);
    }
}
