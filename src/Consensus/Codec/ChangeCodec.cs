using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>Encodes and decodes the requests that a node forwards to the owner of a key.</summary>
/// <remarks>
/// An <see cref="OutcomeLookup"/> is encoded as a delete whose fence is marked as closing. The amount of an increment
/// and the length limit of an append share one field.
/// </remarks>
internal static class ChangeCodec
{
    /// <summary>A flag in the kind byte: the time of the first attempt follows.</summary>
    private const byte IsRetry = 0x80;

    /// <summary>A flag in the kind byte: a fence follows.</summary>
    private const byte IsFenced = 0x40;

    /// <summary>A flag in the kind byte: the change is part of a bulk operation. Valid only with a fence.</summary>
    private const byte IsBulk = 0x20;

    /// <summary>A flag in the kind byte: options that drop or restore the key's history follow the value.</summary>
    private const byte ConcernsHistory = 0x10;

    private const int LongestTag = 128;

    public static void Write(ByteWriter to, IForwardable request)
    {
        var change = request is OutcomeLookup lookup
            ? Change.Delete(lookup.Id, revision: 0) with { Fingerprint = lookup.Fingerprint }
            : ((Dispatch)request).Change;
        var options = change.Options;
        to.Number(change.Id.High);
        to.Number(change.Id.Low);
        var fenced = request.Fence is null ? 0 : IsFenced | (options.IsBulk ? IsBulk : 0);
        var history = options.ConcernsHistory ? ConcernsHistory : 0;
        to.Byte((byte)((byte)change.Kind | (change.IsRetry ? IsRetry : 0) | fenced | history));
        if (change.IsRetry) to.Number(change.FirstSentAfter.Milliseconds);
        if (request.Fence is { } fence) Write(to, fence, isClosing: request is OutcomeLookup);
        to.Byte((byte)change.Condition.Kind);
        if (change.Condition.Tag is { } tag) to.Text(tag);
        else to.Number(change.Condition.Revision);
        to.Number(change.Expiry.Milliseconds);
        to.UInt32(change.Fingerprint);
        var grows = OperationTable.Find(change.Kind, hasValue: false) is { Grows: true };
        to.Signed(grows ? options.MaxLength ?? 0 : change.By);
        to.Number(change.TimeToLive.WholeMilliseconds());
        to.Flag(change.Value is not null);
        if (change.Value is { } value) to.Value(value);
        if (!options.ConcernsHistory) return;
        to.Flag(options.IsRestore);
        to.Bytes(options.SavedHistory.Span);
    }

    public static IForwardable Read(ref ByteReader from)
    {
        var id = new OperationId(from.UnsignedNumber(), from.UnsignedNumber());
        var first = from.Byte();
        var isBulk = (first & (IsFenced | IsBulk)) == (IsFenced | IsBulk);
        var kind = (ChangeKind)(first & ~(IsRetry | IsFenced | ConcernsHistory | (isBulk ? IsBulk : 0)));
        var operation = OperationTable.Find(kind, hasValue: false)
            ?? throw new CodecException($"Change kind {(byte)kind} is unknown.");
        var sentAfter = (first & IsRetry) != 0 ? from.Number() : 0;
        var fence = (first & IsFenced) != 0 ? new Fence(from.Number(), from.Number(), new(from.Number())) : null;
        var isClosing = fence is not null && from.Flag();
        var condition = ReadCondition(ref from);
        var expires = from.Number();
        var fingerprint = from.UInt32();
        var number = from.Signed();
        var ttl = from.Number();
        if (ttl > Limits.TimeToLive.TotalMilliseconds)
            throw new CodecException($"A time to live of {ttl} ms is too long.");
        var value = from.Flag() ? from.Value() : null;
        if (value is null && operation.Has(Takes.Value)) throw new CodecException($"'{operation.Name}' has no value.");
        var options = isBulk ? ChangeOptions.Bulk : ChangeOptions.None;
        if (operation.Grows && number != 0) options = options with { MaxLength = number };
        if ((first & ConcernsHistory) != 0)
            options = options with
            {
                IsRestore = from.Flag(),
                SavedHistory = ReadSavedHistory(ref from),
            };
        if (isClosing) return new OutcomeLookup(id, fingerprint, fence!);
        var change = new Change(id, value, condition)
        {
            Kind = kind,
            By = operation.Grows ? 0 : number,
            Fingerprint = fingerprint,
            Expiry = new(expires),
            TimeToLive = TimeSpan.FromMilliseconds(ttl),
            FirstSentAfter = new(sentAfter),
            Options = options,
        };
        return new Dispatch(change, fence);
    }

    /// <summary>
    /// Reads the history that a restore took from a backup, and validates it so that it cannot make a proposer throw.
    /// </summary>
    private static ReadOnlyMemory<byte> ReadSavedHistory(ref ByteReader from)
    {
        var saved = from.Bytes(2 * Limits.ValueBytes);
        if (saved.IsEmpty) return default;
        _ = EntryHistory.FromBackup(saved);
        return saved.ToArray();
    }

    private static void Write(ByteWriter to, Fence fence, bool isClosing)
    {
        to.Number(fence.Counter);
        to.Number(fence.Epoch);
        to.Number(fence.Mark.Milliseconds);
        to.Flag(isClosing);
    }

    private static Condition ReadCondition(ref ByteReader from)
    {
        var kind = (ConditionKind)from.Byte();
        var tag = kind <= ConditionKind.Revision ? null : from.Text(LongestTag);
        return Condition.From(kind, tag is null ? from.Number() : 0, tag)
            ?? throw new CodecException($"Condition {(byte)kind} is unknown.");
    }
}
