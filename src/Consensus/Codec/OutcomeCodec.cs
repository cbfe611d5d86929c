using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>Encodes and decodes the outcomes that peers send, and that receipts store.</summary>
internal static class OutcomeCodec
{
    /// <summary>The first byte of an encoded outcome.</summary>
    private enum Kind : byte
    {
        Committed = 1,
        ConditionFailed = 2,
        IdempotencyMismatch = 3,
        NotApplied = 4,
        Unknown = 5,
        NotANumber = 9,
        Overflow = 10,
        CommittedWithNumber = 11,
        InsufficientStorage = 12,
        CommittedWithValue = 13,
        WrongType = 14,
        TooLong = 15,
        Fenced = 16,
        Overdue = 17,
    }

    public static void Write(ByteWriter to, Outcome outcome)
    {
        switch (outcome)
        {
            case Outcome.Committed committed: WriteCommitted(to, committed); break;
            case Outcome.ConditionFailed(var revision): WriteRevision(Kind.ConditionFailed, revision); break;
            case Outcome.NotANumber(var revision): WriteRevision(Kind.NotANumber, revision); break;
            case Outcome.Overflow(var revision): WriteRevision(Kind.Overflow, revision); break;
            case Outcome.WrongType(var reason): WriteReason(Kind.WrongType, reason); break;
            case Outcome.TooLong(var reason): WriteReason(Kind.TooLong, reason); break;
            case Outcome.InsufficientStorage(var reason): WriteReason(Kind.InsufficientStorage, reason); break;
            case Outcome.NotApplied(var reason): WriteWithCause(Kind.NotApplied, reason); break;
            case Outcome.Unknown(var reason): WriteWithCause(Kind.Unknown, reason); break;
            case Outcome.IdempotencyMismatch: to.Byte((byte)Kind.IdempotencyMismatch); break;
            case Outcome.Overdue: to.Byte((byte)Kind.Overdue); break;
            case Outcome.Fenced fenced:
                to.Byte((byte)Kind.Fenced);
                to.Number(fenced.Counter);
                to.Number(fenced.Epoch);
                Write(to, fenced.Horizon);
                break;
            default: throw new InvalidOperationException($"{outcome.GetType().Name} has no format.");
        }

        void WriteRevision(Kind kind, long? revision)
        {
            to.Byte((byte)kind);
            to.Number(revision ?? 0);
        }

        void WriteReason(Kind kind, string reason)
        {
            to.Byte((byte)kind);
            to.Reason(reason);
        }

        void WriteWithCause(Kind kind, string reason)
        {
            WriteReason(kind, reason);
            to.Byte((byte)outcome.Cause);
        }
    }

    public static Outcome ReadWrite(ref ByteReader from) => (Kind)from.Byte() switch
    {
        Kind.Committed => new Outcome.Committed(from.Number(), from.Flag()),
        Kind.CommittedWithNumber => new Outcome.Committed(from.Number(), from.Flag(), from.Signed()),
        Kind.CommittedWithValue => new Outcome.Committed(from.Number(), from.Flag()) { Value = from.Value() },
        Kind.ConditionFailed => new Outcome.ConditionFailed(NullIfZero(from.Number())),
        Kind.NotANumber => new Outcome.NotANumber(from.Number()),
        Kind.Overflow => new Outcome.Overflow(NullIfZero(from.Number())),
        Kind.WrongType => new Outcome.WrongType(from.Reason()),
        Kind.TooLong => new Outcome.TooLong(from.Reason()),
        Kind.InsufficientStorage => new Outcome.InsufficientStorage(from.Reason()),
        Kind.NotApplied => new Outcome.NotApplied(from.Reason()) { Cause = ReadCause(ref from) },
        Kind.Unknown => new Outcome.Unknown(from.Reason()) { Cause = ReadCause(ref from) },
        Kind.IdempotencyMismatch => new Outcome.IdempotencyMismatch(),
        Kind.Overdue => new Outcome.Overdue(),
        Kind.Fenced => new Outcome.Fenced(from.Number(), from.Number(), ReadHorizon(ref from)),
        var kind => throw new CodecException($"Write outcome kind {(byte)kind} is unknown."),
    };

    public static void Write(ByteWriter to, IdHorizon horizon)
    {
        to.Number(horizon.Revision);
        to.Number(horizon.Time.Milliseconds);
    }

    public static IdHorizon ReadHorizon(ref ByteReader from) => new(from.Number(), new(from.Number()));

    private static void WriteCommitted(ByteWriter to, Outcome.Committed committed)
    {
        to.Byte((byte)(committed.Value is not null ? Kind.CommittedWithValue
            : committed.Number is not null ? Kind.CommittedWithNumber
            : Kind.Committed));
        to.Number(committed.Revision);
        to.Flag(committed.Created);
        if (committed.Value is { } value) to.Value(value);
        else if (committed.Number is { } number) to.Signed(number);
    }

    private static Cause ReadCause(ref ByteReader from) => (Cause)from.Byte() is var cause && Enum.IsDefined(cause)
        ? cause
        : throw new CodecException($"Cause {(byte)cause} is unknown.");

    private static long? NullIfZero(long number) => number == 0 ? null : number;
}
