using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the result of a get that was forwarded to the key's owner.</summary>
internal static class ReadResultCodec
{
    /// <summary>The first byte of an encoded result.</summary>
    private enum Kind : byte
    {
        Found = 6,
        Absent = 7,
        Unavailable = 8,
    }

    public static void Write(ByteWriter to, ReadResult result)
    {
        switch (result)
        {
            case ReadResult.Found m:
                to.Byte((byte)Kind.Found);
                to.Number(m.Revision);
                to.Number(m.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
                to.Value(m.Value);
                break;
            case ReadResult.Absent:
                to.Byte((byte)Kind.Absent);
                break;
            case ReadResult.Unavailable m:
                to.Byte((byte)Kind.Unavailable);
                to.Reason(m.Reason);
                break;
            default:
                throw new InvalidOperationException($"{result.GetType().Name} has no format.");
        }
    }

    public static ReadResult Read(ref ByteReader from)
    {
        var kind = (Kind)from.Byte();
        return kind switch
        {
            Kind.Found => ReadFound(ref from),
            Kind.Absent => new ReadResult.Absent(),
            Kind.Unavailable => new ReadResult.Unavailable(from.Reason()),
            _ => throw new CodecException($"Read result kind {(byte)kind} is unknown."),
        };
    }

    private static ReadResult.Found ReadFound(ref ByteReader from)
    {
        var revision = from.Number();
        var expires = from.Number();
        if (expires > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            throw new CodecException("An expiry is out of range.");
        var value = from.Value();
        return new(value, revision, expires == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(expires));
    }
}
