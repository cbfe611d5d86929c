using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>Encodes and decodes the locks, lock requests and commit records of transactions.</summary>
internal static class LockCodec
{
    private const byte HasValue = 1;
    private const byte HasLogRevision = 2;
    private const byte HasBefore = 4;
    private const byte HasPolicy = 8;

    /// <summary>A flag in the slot byte of a lock: its <see cref="KeyLock.Span"/> follows.</summary>
    private const byte HasSpan = 0x80;

    /// <summary>The usual size of a write in a commit record, without its value: room to reserve for it.</summary>
    private const int UsualWriteBytes = 160;

    private enum Kind : byte
    {
        Read = 0,
        Take = 1,
        Release = 2,
        Purge = 3,
        ReleaseThatCanWait = 4,
    }

    public static void Write(ByteWriter to, SlotExecution execution)
    {
        to.Node(execution.Node);
        to.Byte((byte)execution.Slot);
        to.Number(execution.Revision);
    }

    public static SlotExecution ReadExecution(ref ByteReader from)
    {
        var execution = new SlotExecution(from.Node(), from.Byte(), from.Number());
        return execution.Slot < SlotExecution.Slots ? execution : throw new CodecException("A lock names no slot.");
    }

    public static void Write(ByteWriter to, KeyLock held)
    {
        to.Node(held.Execution.Node);
        to.Byte((byte)(held.Execution.Slot | (held.Span > 1 ? HasSpan : 0)));
        to.Number(held.Execution.Revision);
        to.Number(held.ArrivedAt);
        if (held.Span > 1) to.Byte((byte)held.Span);
    }

    public static KeyLock ReadLock(ref ByteReader from)
    {
        var node = from.Node();
        var slot = from.Byte();
        var held = new KeyLock(new(node, slot & ~HasSpan, from.Number()), from.Number())
        {
            Span = (slot & HasSpan) != 0 ? from.Byte() : 1,
        };
        return held is { Execution.Slot: < SlotExecution.Slots, Span: >= 1 and <= Limits.BatchChanges }
            ? held
            : throw new CodecException("A lock names no slot, or too many changes.");
    }

    /// <summary>Encodes a step for forwarding to the owner of its key.</summary>
    /// <param name="step">The step; null for a read of the chosen entry.</param>
    public static void WriteStep(ByteWriter to, LockStep? step)
    {
        to.Byte((byte)(step switch
        {
            null => Kind.Read,
            LockStep.Take => Kind.Take,
            LockStep.Release { CanWait: true } => Kind.ReleaseThatCanWait,
            LockStep.Release => Kind.Release,
            LockStep.Purge => Kind.Purge,
            _ => throw new InvalidOperationException($"{step} has no format."),
        }));
        if (step is LockStep.Take take) Write(to, take.Lock);
        if (step is not LockStep.Release release) return;
        Write(to, release.Execution);
        to.Flag(release.Write is not null);
        if (release.Write is { } write) Write(to, write);
    }

    public static LockStep? ReadStep(ref ByteReader from) => (Kind)from.Byte() switch
    {
        Kind.Read => null,
        Kind.Take => new LockStep.Take(ReadLock(ref from)),
        Kind.Release => ReadRelease(ref from),
        Kind.ReleaseThatCanWait => ReadRelease(ref from) with { CanWait = true },
        Kind.Purge => new LockStep.Purge(),
        var other => throw new CodecException($"Step {(byte)other} of a transaction is unknown."),
    };

    /// <summary>Encodes the writes of a transaction as its commit record.</summary>
    /// <returns>The encoded record; null if the writes exceed its size limit.</returns>
    public static Value? WriteRecord(IReadOnlyDictionary<Key, LockedWrite> writes)
    {
        var valueBytes = writes.Sum(write => (long)(write.Value.Value?.Bytes.Length ?? 0));
        if (valueBytes > Limits.TransactionBytes) return null;
        var to = new ByteWriter((int)valueBytes + (writes.Count * UsualWriteBytes));
        foreach (var (key, write) in writes)
        {
            EntryCodec.Write(to, key);
            Write(to, write);
            if (to.Length > Limits.RecordBytes) return null;
        }
        return Value.OfRecord(to.WrittenMemory);
    }

    public static Dictionary<Key, LockedWrite> ReadRecord(Value slot)
    {
        var writes = new Dictionary<Key, LockedWrite>();
        for (var from = new ByteReader(slot.Bytes.Span); from.Remaining > 0;)
            writes[EntryCodec.ReadKey(ref from)] = ReadWrite(ref from);
        return writes;
    }

    private static LockStep.Release ReadRelease(ref ByteReader from) =>
        new(ReadExecution(ref from), from.Flag() ? ReadWrite(ref from) : null);

    private static void Write(ByteWriter to, LockedWrite write)
    {
        to.Byte((byte)((write.Value is null ? 0 : HasValue) | (write.LogRevision == 0 ? 0 : HasLogRevision)
            | (write.Before.Count == 0 ? 0 : HasBefore) | (write.Policy is null ? 0 : HasPolicy)));
        if (write.LogRevision != 0) to.Number(write.LogRevision);
        if (write.Before.Count > 0) write.Before.Write(to);
        if (write.Value is { } value) to.Value(value);
        to.Number(write.ExpiresAt);
        AppliedChanges.WriteOne(to, write.Change);
        if (write.Policy is null) return;
        EntryHistory.WriteRule(to, write.Policy);
        to.Flag(write.IsTaken);
        foreach (var earlier in write.ValuesBefore)
        {
            to.Flag(earlier.Value is not null);
            if (earlier.Value is not null) to.Value(earlier.Value);
            to.Number(earlier.ExpiresAt);
            to.Flag(earlier.Drops == HistoryCut.Taken);
        }
    }

    private static LockedWrite ReadWrite(ref ByteReader from)
    {
        var flags = from.Byte();
        if (flags >= 2 * HasPolicy) throw new CodecException("The write of a transaction has unknown flags.");
        var logRevision = (flags & HasLogRevision) != 0 ? from.Number() : 0;
        var before = (flags & HasBefore) != 0 ? AppliedChanges.Read(ref from) : [];
        var value = (flags & HasValue) != 0 ? from.Value() : null;
        var write = new LockedWrite(value, from.Number(), AppliedChanges.ReadOne(ref from, withValue: true))
        {
            LogRevision = logRevision,
            Before = before,
        };
        return (flags & HasPolicy) != 0 ? WithPolicy(write, ref from) : write;
    }

    private static LockedWrite WithPolicy(LockedWrite write, ref ByteReader from)
    {
        var policy = EntryHistory.ReadRule(ref from);
        var isTaken = from.Flag();
        var values = new WrittenValue[write.Before.Count];
        for (var i = 0; i < values.Length; i++)
        {
            var value = from.Flag() ? from.Value() : null;
            var expiresAt = from.Number();
            if (expiresAt > RevisionStamp.LastTime) throw new CodecException("An expiry is out of range.");
            values[i] = new(value, expiresAt, from.Flag() ? HistoryCut.Taken : HistoryCut.None);
        }
        return write with { Policy = policy, IsTaken = isTaken, ValuesBefore = values.Length == 0 ? [] : values };
    }
}
