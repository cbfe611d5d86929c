using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the results of forwarded operations.</summary>
internal static class OutcomeCodec
{
    /// <summary>
    /// The first byte of an encoded result. The other codes for failed changes are in <see cref="OutcomeTable"/>.
    /// </summary>
    private enum Kind : byte
    {
        Committed = 1,
        Found = 6,
        Absent = 7,
        Unavailable = 8,
        CommittedWithNumber = 11,
        CommittedWithValue = 13,
        Fenced = 16,
    }

    public static void Write(ByteWriter to, WriteResult result)
    {
        if (result is WriteResult.Committed m)
        {
            to.Byte((byte)(m.Value is not null ? Kind.CommittedWithValue
                : m.Number is not null ? Kind.CommittedWithNumber
                : Kind.Committed));
            to.Number(m.Revision);
            to.Flag(m.Created);
            if (m.Value is { } value) to.Value(value);
            else if (m.Number is { } number) to.Signed(number);
            return;
        }
        if (result is WriteResult.NotApplied { Fenced: { } report })
        {
            to.Byte((byte)Kind.Fenced);
            to.Number(report.Counter);
            to.Number(report.Epoch);
            Write(to, report.Horizon);
            return;
        }
        var (outcome, revision, reason) = OutcomeTable.Describe(result);
        to.Byte(outcome.Wire);
        if (outcome.Carries == Carries.Revision) to.Number(revision ?? 0);
        if (outcome.Carries == Carries.Reason) to.Reason(reason);
    }

    public static WriteResult ReadWrite(ref ByteReader from) => (Kind)from.Byte() switch
    {
        Kind.Committed => new WriteResult.Committed(from.Number(), from.Flag()),
        Kind.CommittedWithNumber => new WriteResult.Committed(from.Number(), from.Flag(), from.Signed()),
        Kind.CommittedWithValue => new WriteResult.Committed(from.Number(), from.Flag()) { Value = from.Value() },
        Kind.Fenced => new FenceReport(from.Number(), from.Number(), ReadHorizon(ref from)).ToResult(),
        var other => ReadFailure(ref from, (byte)other),
    };

    public static void Write(ByteWriter to, IdHorizon horizon)
    {
        to.Number(horizon.Revision);
        to.Number(horizon.Time.Milliseconds);
    }

    public static IdHorizon ReadHorizon(ref ByteReader from) => new(from.Number(), new(from.Number()));

    private static WriteResult ReadFailure(ref ByteReader from, byte kind)
    {
        var outcome = OutcomeTable.FromWire(kind) ?? throw new CodecException($"Write result kind {kind} is unknown.");
        return ReleasedTexts.FromPeer(outcome.ToResult(
            outcome.Carries == Carries.Revision ? from.Number() : null,
            outcome.Carries == Carries.Reason ? from.Reason() : null));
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

    public static ReadResult ReadRead(ref ByteReader from)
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
        var expires = NullIfZero(from.Number());
        if (expires > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            throw new CodecException("An expiry is out of range.");
        var value = from.Value();
        return new(value, revision, expires is { } e ? DateTimeOffset.FromUnixTimeMilliseconds(e) : null);
    }

    private static long? NullIfZero(long number) => number == 0 ? null : number;
}
