using System.Buffers.Binary;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>Encodes and decodes the stored record of a key, as FORMAT.md describes it.</summary>
/// <remarks>
/// A record contains its key and change number, so a damaged row of the change index cannot point to the wrong record
/// unnoticed. Decoding and re-encoding an accepted entry validates it, for about 3% of a put's cost; keeping the
/// received bytes would put two forms of each entry in the cache.
/// </remarks>
internal static class RecordCodec
{
    public static ReadOnlySpan<byte> Encode(ByteWriter to, StoredRow row)
    {
        RecordEnvelope.Begin(to);
        Write(to, row);
        return RecordEnvelope.End(to);
    }

    public static StoredRow Decode(ReadOnlySpan<byte> bytes)
    {
        var from = RecordEnvelope.Open(bytes);
        var row = Read(ref from);
        from.ExpectEnd();
        return row;
    }

    /// <summary>
    /// Validates a register before it is written, so that the store never holds a record that it would reject after a
    /// restart.
    /// </summary>
    /// <exception cref="InvalidOperationException">The register violates an invariant or a limit: a bug.</exception>
    public static void ThrowIfUnreadable(Key key, Register? register)
    {
        if (register is not { } row) return;
        // An acceptor's accepted ballot never exceeds its promise, and always comes with an entry (R2, R4). A
        // placeholder for an unread row (R67) lacks the real value, so storing it would lose data.
        var isWhole = row.Accepted <= row.Promised && row.Accepted.IsNone == row.Entry is null && !row.IsStandIn;
        var isWithinLimits = row.Entry is not { } entry
            || (entry.Applied.Count <= Limits.AppliedChanges && IsWithinLimits(entry.Value));
        if (!isWhole || !isWithinLimits)
            throw new InvalidOperationException(
                $"The register of '{key}' violates an invariant: accepted {row.Accepted}.");
    }

    private static bool IsWithinLimits(Value? value) =>
        value is null
        || (value.Bytes.Length <= Limits.RecordBytes
            && System.Text.Encoding.UTF8.GetByteCount(value.ContentType) <= Limits.ContentTypeBytes);

    private static void Write(ByteWriter to, StoredRow row)
    {
        EntryCodec.Write(to, row.Key);
        to.Number(row.Change);
        to.Flag(row.Register is not null);
        if (row.Register is { } register) EntryCodec.Write(to, register);
    }

    internal static StoredRow Read(ref ByteReader from)
    {
        var key = EntryCodec.ReadKey(ref from);
        var change = from.Number();
        return new(key, from.Flag() ? EntryCodec.ReadRegister(ref from) : null, change);
    }
}

/// <summary>A row of the changes family: which key was stored under a change number, and with which ballot.</summary>
internal static class ChangeRow
{
    /// <summary>Encodes a change number as a database key: big-endian, so that rows sort by their numbers.</summary>
    public static byte[] Key(long change)
    {
        var key = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, change);
        return key;
    }

    public static ReadOnlySpan<byte> Encode(ByteWriter to, StoredRow row)
    {
        var changed = ChangedKey.Of(row.Change, row.Key, row.Register!);
        RecordEnvelope.Begin(to);
        EntryCodec.Write(to, changed.Key);
        EntryCodec.Write(to, changed.Accepted);
        to.Number(changed.ExpiresAt);
        return RecordEnvelope.End(to);
    }

    /// <param name="folder">The data folder, for the message.</param>
    /// <exception cref="StoreException">The row is damaged.</exception>
    public static ChangedKey Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, string folder)
    {
        if (key.Length != sizeof(long)) throw StoreErrors.Damaged(folder, "a change number is not 8 bytes long");
        var change = BinaryPrimitives.ReadInt64BigEndian(key);
        try
        {
            var from = RecordEnvelope.Open(value);
            var changed = new ChangedKey(
                change, EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from), from.Number());
            from.ExpectEnd();
            return changed;
        }
        catch (CodecException e)
        {
            throw StoreErrors.Damaged(folder, $"the row of change {change}: {e.Message}", e);
        }
    }
}

/// <summary>The envelope of every stored value: a format version, the content, the CRC-32C of both.</summary>
internal static class RecordEnvelope
{
    public const byte Version = 1;

    private const int Overhead = 1 + sizeof(uint);

    public static void Begin(ByteWriter to, byte version = Version)
    {
        to.Clear();
        to.Byte(version);
    }

    public static ReadOnlySpan<byte> End(ByteWriter to)
    {
        to.UInt32(Crc32C.Of(to.Written));
        return to.Written;
    }

    /// <summary>Checks the envelope and returns a reader of the content.</summary>
    /// <exception cref="CodecException">The bytes are damaged.</exception>
    /// <exception cref="StoreException">
    /// The bytes are intact, but of a version that this program does not know.
    /// </exception>
    public static ByteReader Open(ReadOnlySpan<byte> bytes, byte version = Version)
    {
        if (bytes.Length < Overhead) throw new CodecException("it is too short");
        var body = bytes[..^sizeof(uint)];
        var checksum = new ByteReader(bytes[^sizeof(uint)..]).UInt32();
        if (Crc32C.Of(body) != checksum) throw new CodecException("its checksum does not match");
        // The checksum is valid, so an unexpected version comes from another release, and is not corruption.
        if (body[0] != version) throw StoreErrors.UnknownVersion("A record of the store", body[0], version);
        return new(body[1..]);
    }
}
