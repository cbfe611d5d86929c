using OrleansKv.Consensus.Binary;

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

    /// <summary>A placeholder for a returned value that is stored in the receipt of another key.</summary>
    private static readonly Value Elsewhere = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <summary>Encodes an outcome as a receipt.</summary>
    /// <param name="keepsValue">Tells, by an operation's index, whether to include the value that it returned.</param>
    public static ReadOnlyMemory<byte> Write(TransactionOutcome outcome, Func<int, bool> keepsValue)
    {
        var to = new ByteWriter(32);
        to.Flag(outcome.Succeeded);
        foreach (var (i, result) in outcome.Results.Index())
        {
            if (result.Written is not WriteResult.Committed change)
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
            ReferenceEquals((result.Written as WriteResult.Committed)?.Value, Elsewhere);
    }

    public static TransactionOutcome Read(ReadOnlySpan<byte> receipt)
    {
        var from = new ByteReader(receipt);
        var (succeeded, results) = (from.Flag(), new List<OperationResult>());
        while (from.Remaining > 0)
            results.Add(new(null, Written: from.Byte() switch
            {
                Get => null,
                NothingDeleted => new WriteResult.ConditionFailed(null),
                ValueIsElsewhere => new WriteResult.Committed(0, false) { Value = Elsewhere },
                var flags => new WriteResult.Committed(
                    from.Number(), (flags & Created) != 0, (flags & HasNumber) != 0 ? from.Signed() : null)
                {
                    Value = (flags & HasValue) != 0 ? from.Value() : null,
                },
            }));
        return new(new WriteResult.Committed(0, false), succeeded, results) { IsRetry = true };
    }
}
