using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>Encodes and decodes changes, for forwarding to the owner of the key.</summary>
/// <remarks>The times that the proposing node adds to a change are not encoded.</remarks>
public static class ChangeCodec
{
    /// <summary>A flag in the byte of the kind: the time of the first attempt follows.</summary>
    private const byte IsRetry = 0x80;

    /// <summary>A flag in the byte of the kind: a fence follows.</summary>
    private const byte IsFenced = 0x40;

    /// <summary>
    /// A flag in the byte of the kind: the change is part of a bulk operation. Valid only with a fence.
    /// </summary>
    private const byte IsBulk = 0x20;

    /// <summary>A flag in the byte of the kind: the change ends with what it does to the history of its key.</summary>
    private const byte ConcernsHistory = 0x10;

    private const int LongestTag = 128;

    public static void Write(ByteWriter to, Change change)
    {
        to.Number(change.Id.High);
        to.Number(change.Id.Low);
        var isRepeat = !change.FirstSentAfter.IsNone;
        var fenced = change.Fence is null ? 0 : IsFenced | (change.IsBulk ? IsBulk : 0);
        var history = change.ConcernsHistory ? ConcernsHistory : 0;
        to.Byte((byte)((byte)change.Kind | (isRepeat ? IsRetry : 0) | fenced | history));
        if (isRepeat) to.Number(change.FirstSentAfter.Milliseconds);
        if (change.Fence is { } fence) Write(to, fence);
        to.Byte((byte)change.Condition.Kind);
        if (change.Condition.Tag is { } tag) to.Text(tag);
        else to.Number(change.Condition.Revision);
        to.Number(change.Expiry.Milliseconds);
        to.UInt32(change.Fingerprint);
        to.Signed(change.By);
        to.Number(change.TimeToLive.WholeMilliseconds());
        to.Flag(change.Value is not null);
        if (change.Value is { } value) to.Value(value);
        if (!change.ConcernsHistory) return;
        to.Flag(change.DropsHistory == HistoryCut.Taken);
        to.Flag(change.IsRestore);
        to.Bytes(change.SavedHistory.Span);
    }

    public static Change Read(ref ByteReader from)
    {
        var id = new OperationId(from.UnsignedNumber(), from.UnsignedNumber());
        var first = from.Byte();
        var isBulk = (first & (IsFenced | IsBulk)) == (IsFenced | IsBulk);
        var kind = (ChangeKind)(first & ~(IsRetry | IsFenced | ConcernsHistory | (isBulk ? IsBulk : 0)));
        var operation = OperationTable.Find(kind, hasValue: false)
            ?? throw new CodecException($"Change kind {(byte)kind} is unknown.");
        var sentAfter = (first & IsRetry) != 0 ? from.Number() : 0;
        var fence = (first & IsFenced) != 0 ? ReadFence(ref from) : null;
        var condition = ReadCondition(ref from);
        var expires = from.Number();
        var fingerprint = from.UInt32();
        var by = from.Signed();
        var ttl = from.Number();
        if (ttl > Limits.TimeToLive.TotalMilliseconds)
            throw new CodecException($"A time to live of {ttl} ms is too long.");
        var value = from.Flag() ? from.Value() : null;
        if (value is null && operation.Has(Takes.Value)) throw new CodecException($"'{operation.Name}' has no value.");
        return new(id, value, condition)
        {
            Kind = kind,
            By = by,
            Fingerprint = fingerprint,
            Expiry = new(expires),
            TimeToLive = TimeSpan.FromMilliseconds(ttl),
            FirstSentAfter = new(sentAfter),
            Fence = fence,
            IsBulk = isBulk,
            DropsHistory = (first & ConcernsHistory) != 0 && from.Flag() ? HistoryCut.Taken : HistoryCut.None,
            IsRestore = (first & ConcernsHistory) != 0 && from.Flag(),
            SavedHistory = (first & ConcernsHistory) != 0 ? ReadSavedHistory(ref from) : default,
        };
    }

    /// <summary>
    /// Reads the history that a restore brings, and validates it so that it cannot make a proposer throw.
    /// </summary>
    private static ReadOnlyMemory<byte> ReadSavedHistory(ref ByteReader from)
    {
        var saved = from.Bytes(2 * Limits.ValueBytes);
        if (saved.IsEmpty) return default;
        _ = EntryHistory.FromBackup(saved);
        return saved.ToArray();
    }

    private static void Write(ByteWriter to, Fence fence)
    {
        to.Number(fence.Counter);
        to.Number(fence.Epoch);
        to.Number(fence.Mark.Milliseconds);
        to.Flag(fence.IsClosing);
    }

    private static Fence ReadFence(ref ByteReader from) =>
        new(from.Number(), from.Number(), new(from.Number())) { IsClosing = from.Flag() };

    private static Condition ReadCondition(ref ByteReader from)
    {
        var kind = (ConditionKind)from.Byte();
        var tag = kind <= ConditionKind.Revision ? null : from.Text(LongestTag);
        return Condition.From(kind, tag is null ? from.Number() : 0, tag)
            ?? throw new CodecException($"Condition {(byte)kind} is unknown.");
    }
}
