using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>
/// Encodes and decodes keys, ballots, entries and registers, in the same format for the wire and the disk.
/// </summary>
internal static class EntryCodec
{
    private const byte HasValue = 1;
    private const byte HasSinceTime = 2;
    private const byte HasLock = 4;
    private const byte HasLogRevision = 8;
    private const byte HasHistory = 16;

    public static void Write(ByteWriter to, Key key) => to.Text(key.Text);

    public static Key ReadKey(ref ByteReader from) => KeyOf(from.Bytes(Limits.KeyBytes));

    public static Key KeyOf(ReadOnlySpan<byte> utf8) =>
        Key.TryCreateAny(ByteReader.TextOf(utf8), out var key, out var error)
            ? key
            : throw new CodecException(error.Message());

    public static void Write(ByteWriter to, Ballot ballot)
    {
        to.Number(ballot.Counter);
        if (ballot.IsNone) return;
        to.Node(ballot.Node);
        to.Number(ballot.Boot);
        to.Number(ballot.Seq);
    }

    public static Ballot ReadBallot(ref ByteReader from)
    {
        var counter = from.Number();
        return counter == 0 ? Ballot.None : new(counter, from.Node(), from.Number(), from.Number());
    }

    public static void Write(ByteWriter to, Register register)
    {
        Write(to, register.Promised);
        Write(to, register.Accepted);
        WriteOptional(to, register.Entry);
    }

    public static Register ReadRegister(ref ByteReader from)
    {
        var register = new Register(ReadBallot(ref from), ReadBallot(ref from), ReadOptional(ref from));
        if (register.Accepted > register.Promised) throw new CodecException("Accepted is above promised.");
        if (register.Accepted.IsNone != register.Entry is null)
            throw new CodecException("A register has an entry without a ballot, or a ballot without an entry.");
        return register;
    }

    public static void WriteOptional(ByteWriter to, Entry? entry)
    {
        to.Flag(entry is not null);
        if (entry is not null) Write(to, entry);
    }

    public static Entry? ReadOptional(ref ByteReader from) => from.Flag() ? Read(ref from) : null;

    public static void Write(ByteWriter to, Entry entry)
    {
        to.Number(entry.Epoch);
        to.Number(entry.Revision);
        to.Number(entry.ExpiresAt);
        to.Number(entry.Since);
        to.Byte((byte)((entry.Value is null ? 0 : HasValue)
            | (entry.SinceTime == 0 ? 0 : HasSinceTime)
            | (entry.Lock is null ? 0 : HasLock)
            | (entry.History is null ? 0 : HasHistory)
            | (entry.LogRevision == 0 ? 0 : HasLogRevision)));
        if (entry.SinceTime != 0) to.Number(entry.SinceTime);
        if (entry.Lock is { } held) LockCodec.Write(to, held);
        if (entry.LogRevision != 0) to.Number(entry.LogRevision);
        if (entry.Value is { } value) to.Value(value);
        entry.Applied.Write(to);
        entry.History?.Write(to);
    }

    /// <summary>Decodes an entry up to and including its value, without copying anything.</summary>
    /// <returns>False if it has a lock or a history.</returns>
    public static bool TryReadPlain(ReadOnlySpan<byte> encoded, out PlainEntry entry)
    {
        var from = new ByteReader(encoded);
        var (_, revision, expires, _, flags) =
            (from.Number(), from.Number(), from.Number(), from.Number(), from.Byte());
        entry = new() { Revision = revision, ExpiresAt = expires };
        if ((flags & ~(HasValue | HasSinceTime | HasLogRevision)) != 0) return false;
        if ((flags & HasValue) == 0) return true;
        if ((flags & HasSinceTime) != 0) from.Number();
        if ((flags & HasLogRevision) != 0) from.Number();
        entry = entry with
        {
            HasValue = true,
            ContentType = from.Bytes(Limits.ContentTypeBytes),
            Value = from.Bytes(Limits.RecordBytes),
        };
        return true;
    }

    public static Entry Read(ref ByteReader from)
    {
        var epoch = from.Number();
        var revision = from.Number();
        var expires = from.Number();
        var since = from.Number();
        var flags = from.Byte();
        if (flags >= 2 * HasHistory) throw new CodecException("An entry has unknown flags.");
        var sinceTime = (flags & HasSinceTime) != 0 ? from.Number() : 0;
        var held = (flags & HasLock) != 0 ? LockCodec.ReadLock(ref from) : null;
        var logRevision = (flags & HasLogRevision) != 0 ? from.Number() : 0;
        var value = (flags & HasValue) != 0 ? from.Value(Limits.RecordBytes) : null;
        return new(epoch, revision, value, expires, since, AppliedChanges.Read(ref from))
        {
            SinceTime = sinceTime,
            Lock = held,
            LogRevision = logRevision,
            History = (flags & HasHistory) != 0 ? EntryHistory.Read(ref from) : null,
        };
    }
}

/// <summary>The parts of an encoded entry that a backup stores.</summary>
internal readonly ref struct PlainEntry
{
    public long Revision { get; init; }

    public long ExpiresAt { get; init; }

    public bool HasValue { get; init; }

    /// <summary>The media type of the value, in UTF-8.</summary>
    public ReadOnlySpan<byte> ContentType { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }
}
