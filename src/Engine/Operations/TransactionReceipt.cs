using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// What the written keys keep for a repeat of a transaction (rule R102): the branch, and the result of each change.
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

    public static ReadOnlyMemory<byte> Write(TransactionOutcome outcome)
    {
        var to = new ByteWriter(32);
        to.Flag(outcome.Succeeded);
        foreach (var result in outcome.Results)
        {
            if (result.Written is not WriteResult.Committed change)
            {
                to.Byte(result.Written is null ? Get : NothingDeleted);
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

    public static TransactionOutcome Read(ReadOnlySpan<byte> receipt)
    {
        var from = new ByteReader(receipt);
        var (succeeded, results) = (from.Flag(), new List<OperationResult>());
        while (from.Remaining > 0)
            results.Add(new(null, Written: from.Byte() switch
            {
                Get => null,
                NothingDeleted => new WriteResult.ConditionFailed(null),
                var flags => new WriteResult.Committed(
                    from.Number(), (flags & Created) != 0, (flags & HasNumber) != 0 ? from.Signed() : null)
                {
                    Value = (flags & HasValue) != 0 ? from.Value() : null,
                },
            }));
        return new(new WriteResult.Committed(0, false), succeeded, results) { IsRepeat = true };
    }
}
