using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// What the written keys keep for a retry of a transaction (rule R102): the branch, and the result of each change.
/// These bytes are stored (src/Consensus/Codec/FORMAT.md).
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

    /// <summary>Stands for a value that is in the receipt of another key.</summary>
    private static readonly Value Elsewhere = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <param name="keepsValue">Whether it has the value that the operation with this index returned.</param>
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

    /// <returns>The receipt with all values; null if a key has lost one.</returns>
    public static Value? Join(IReadOnlyList<Value> receipts)
    {
        var outcome = Read(receipts[0].Bytes.Span);
        var results = outcome.Results.ToArray();
        foreach (var receipt in receipts.Skip(1).TakeWhile(_ => results.Any(IsElsewhere)))
        {
            // An id that was applied twice, by a retry without its age, may have receipts of both lists.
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
