using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// A stored row whose key and entry are still bytes, for passes over many rows. It is valid only while it is visited.
/// </summary>
internal readonly ref struct RecordView
{
    /// <exception cref="CodecException">The record is damaged.</exception>
    internal RecordView(ReadOnlySpan<byte> record)
    {
        var from = RecordEnvelope.Open(record);
        Name = from.Bytes(Limits.KeyBytes);
        Change = from.Number();
        _ = from.Flag(); // whether the row is present, which it always is
        _ = EntryCodec.ReadBallot(ref from); // the promised ballot
        Accepted = EntryCodec.ReadBallot(ref from);
        if (!from.Flag()) return;
        var entry = from;
        EncodedEntry = entry.Take(entry.Remaining);
        Epoch = from.Number();
        Bytes = from.Remaining;
    }

    /// <summary>The key in UTF-8.</summary>
    public ReadOnlySpan<byte> Name { get; }

    /// <summary>The accepted ballot; none if the register has only a promise.</summary>
    public Ballot Accepted { get; }

    /// <summary>The clear epoch of the entry.</summary>
    public long Epoch { get; }

    /// <summary>The approximate size of the entry, in bytes; the same on all replicas.</summary>
    public int Bytes { get; }

    /// <summary>The entry in the encoding of <see cref="EntryCodec"/>; empty if there is none.</summary>
    public ReadOnlySpan<byte> EncodedEntry { get; }

    /// <summary>The key, decoded again on every access.</summary>
    public Key Key => EntryCodec.KeyOf(Name);

    internal long Change { get; }

    /// <summary>
    /// The clear epoch that applies to this key: the given one, or 0 for a system key. Only keys that begin with "_/"
    /// are decoded to find out.
    /// </summary>
    public long EpochOfKey(long epoch) => Name.StartsWith("_/"u8) ? ClearEpochs.Of(Key, epoch) : epoch;

    public Entry ToEntry()
    {
        var from = new ByteReader(EncodedEntry);
        return EntryCodec.Read(ref from);
    }
}
