using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Engine;

/// <summary>
/// Encodes a transaction's receipt: the branch taken and the result of each change. The written keys keep it, so that a
/// retry gets the original result (rule R102). The format is persistent (src/Consensus/Codec/FORMAT.md).
/// </summary>
internal static class TransactionReceipt
{
    private const byte Get = 0;
    private const byte NothingDeleted = 1;
    private const byte Changed = 2;
    private const byte Created = 4;
    private const byte HasNumber = 8;
    private const byte HasValue = 16;
    private const byte ValueIsElsewhere = 32;
    private const byte Found = 64;
    private const byte Absent = 128;

    /// <summary>A flag in the first byte, beside that of the branch: the transaction was rejected.</summary>
    private const byte Rejected = 2;

    /// <summary>
    /// The most bytes of values that a receipt keeps for the gets of a transaction. A client can read larger ones
    /// again, and storing them would make reads as costly as writes.
    /// </summary>
    private const int ReadBytes = 64 * 1024;

    /// <summary>A placeholder for a returned value that is stored in the receipt of another key.</summary>
    private static readonly Value Elsewhere = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <summary>Encodes an outcome for a receipt key: also a rejection, and the results of small gets.</summary>
    public static ReadOnlyMemory<byte> WriteWhole(TransactionOutcome outcome)
    {
        if (outcome.Result is Outcome.Committed)
        {
            var read = outcome.Results.Sum(result => (result.Read as ReadResult.Found)?.Value.Bytes.Length ?? 0L);
            return Write(outcome, _ => true, keepsReads: read <= ReadBytes);
        }
        var to = new ByteWriter(32);
        to.Byte((byte)(Rejected | (outcome.Succeeded ? 1 : 0)));
        to.Number(outcome.RefusedAt + 1 ?? 0);
        OutcomeCodec.Write(to, outcome.Result);
        return to.WrittenMemory;
    }

    /// <summary>Encodes the outcome of a committed transaction as a receipt.</summary>
    /// <param name="keepsValue">Tells, by an operation's index, whether to include the value that it returned.</param>
    public static ReadOnlyMemory<byte> Write(
        TransactionOutcome outcome, Func<int, bool> keepsValue, bool keepsReads = false)
    {
        var to = new ByteWriter(32);
        to.Flag(outcome.Succeeded);
        foreach (var (i, result) in outcome.Results.Index())
        {
            if (keepsReads && result.Read is { } read)
            {
                Write(to, read);
                continue;
            }
            if (result.Written is not Outcome.Committed change)
            {
                to.Byte(result.Written is null ? Get : NothingDeleted);
                continue;
            }
            if (change.Value is not null && !keepsValue(i))
            {
                to.Byte(ValueIsElsewhere); // with its revision: each of a thousand keys may have such a receipt
                continue;
            }
            to.Byte((byte)(Changed | (change.Created ? Created : 0) | (change.Number is null ? 0 : HasNumber)
                | (change.Value is null ? 0 : HasValue)));
            to.Number(change.Revision);
            if (change.Number is { } number) to.Signed(number);
            if (change.Value is { } value) to.Value(value);
        }
        return to.WrittenMemory;
    }

    /// <summary>
    /// Merges the receipts of a transaction's keys, each of which has only its own key's returned values.
    /// </summary>
    /// <returns>
    /// The receipt with all values; null if one is missing, the receipts disagree, or the result is too long.
    /// </returns>
    public static Value? Join(IReadOnlyList<Value> receipts)
    {
        var outcome = Read(receipts[0].Bytes.Span);
        var results = outcome.Results.ToArray();
        foreach (var receipt in receipts.Skip(1).TakeWhile(_ => results.Any(IsElsewhere)))
        {
            // A retry that did not state its age may have been applied a second time, and taken the other branch.
            if (Read(receipt.Bytes.Span) is var other && other.Succeeded != outcome.Succeeded) return null;
            results = [.. results.Zip(other.Results, (known, more) => IsElsewhere(known) ? more : known)];
        }
        return !results.Any(IsElsewhere)
            && Write(outcome with { Results = results }, _ => true) is { Length: <= Limits.ValueBytes } whole
                ? new(whole, Value.Binary)
                : null;

        static bool IsElsewhere(OperationResult result) =>
            ReferenceEquals((result.Written as Outcome.Committed)?.Value, Elsewhere);
    }

    public static TransactionOutcome Read(ReadOnlySpan<byte> receipt)
    {
        var from = new ByteReader(receipt);
        var first = from.Byte();
        var succeeded = (first & 1) != 0;
        if ((first & Rejected) != 0)
        {
            var at = (int)from.Number() - 1;
            var failure = OutcomeCodec.ReadWrite(ref from);
            return new(failure, succeeded, []) { RefusedAt = at < 0 ? null : at, IsRetry = true };
        }
        var results = new List<OperationResult>();
        while (from.Remaining > 0) results.Add(ReadOne(ref from));
        return new(new Outcome.Committed(0, false), succeeded, results) { IsRetry = true };
    }

    private static void Write(ByteWriter to, ReadResult read)
    {
        to.Byte(read is ReadResult.Found ? Found : Absent);
        if (read is not ReadResult.Found found) return;
        to.Value(found.Value);
        to.Number(found.Revision);
        to.Number(found.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
    }

    private static OperationResult ReadOne(ref ByteReader from) => from.Byte() switch
    {
        Get => default,
        Absent => new(null, Read: new ReadResult.Absent()),
        Found => new(null, Read: new KeyState(from.Value(), from.Number(), new(from.Number()), default).Found),
        NothingDeleted => new(null, Written: new Outcome.ConditionFailed(null)),
        ValueIsElsewhere => new(null, Written: new Outcome.Committed(0, false) { Value = Elsewhere }),
        var flags => new(null, Written: new Outcome.Committed(
            from.Number(), (flags & Created) != 0, (flags & HasNumber) != 0 ? from.Signed() : null)
        {
            Value = (flags & HasValue) != 0 ? from.Value() : null,
        }),
    };
}
