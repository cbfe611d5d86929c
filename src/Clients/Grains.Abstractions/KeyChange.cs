namespace OrleansKv.Grains;

/// <summary>A change in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Change")]
public sealed class KeyChange
{
    private static readonly long LatestExpiry = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>
    /// The high 64 bits of the operation id, by which a retry is recognized. The id must not be 0. Set the highest bit:
    /// otherwise a retry without an <see cref="Age"/> is recognized only until the key has changed 16 more times.
    /// </summary>
    [Id(0)] public ulong IdHigh { get; init; }

    /// <summary>The low 64 bits of the operation id.</summary>
    [Id(1)] public ulong IdLow { get; init; }

    /// <summary>The value to store; null deletes, unless the kind says otherwise.</summary>
    [Id(2)] public byte[]? Value { get; init; }

    /// <summary>The media type of the value; null: application/octet-stream.</summary>
    [Id(3)] public string? ContentType { get; init; }

    /// <summary>The kind of the change's condition, as the number of a <see cref="ConditionKind"/>.</summary>
    [Id(4)] public byte Condition { get; init; }

    /// <summary>The revision that a compare-and-set expects; otherwise 0.</summary>
    [Id(5)] public long ConditionRevision { get; init; }

    /// <summary>Time of expiry in Unix milliseconds; 0: never.</summary>
    [Id(6)] public long ExpiresAt { get; init; }

    /// <summary>A hash of the request: the same id with another hash is rejected. 0: not checked.</summary>
    [Id(7)] public uint Fingerprint { get; init; }

    /// <summary>
    /// The time after which the change is no longer proposed, in Unix milliseconds by the node's clock. The node's
    /// operation timeout applies if it ends sooner, or if this is 0.
    /// </summary>
    [Id(8)] public long Deadline { get; init; }

    /// <summary>The operation to apply, as the number of a <see cref="ChangeKind"/>.</summary>
    [Id(9)] public byte Kind { get; init; }

    /// <summary>The amount of an increment.</summary>
    [Id(10)] public long By { get; init; }

    /// <summary>
    /// The time to live in milliseconds, counted by the store. If 0, <see cref="ExpiresAt"/> applies.
    /// </summary>
    [Id(11)] public long Ttl { get; init; }

    /// <summary>
    /// For a retry after a lost response, the milliseconds since the first attempt was sent; otherwise, or if unknown,
    /// 0. With it, the store avoids applying the change twice even if the key no longer remembers the operation id.
    /// </summary>
    [Id(12)] public long Age { get; init; }

    /// <summary>The text form of a condition on the value, such as "atLeast:30"; otherwise null.</summary>
    [Id(13)] internal string? ConditionTag { get; init; }

    /// <summary>Whether the answer is stored for ten minutes, because the caller may repeat the call.</summary>
    [Id(14)] internal bool KeepsReceipt { get; init; }

    /// <summary>For a push, the milliseconds until its job is due; otherwise 0.</summary>
    [Id(15)] internal long Delay { get; init; }

    /// <summary>A copy of this change, marked as a retry.</summary>
    /// <param name="age">The time since the first attempt was sent.</param>
    public KeyChange Repeated(TimeSpan age) => new()
    {
        IdHigh = IdHigh,
        IdLow = IdLow,
        Value = Value,
        ContentType = ContentType,
        Condition = Condition,
        ConditionRevision = ConditionRevision,
        ConditionTag = ConditionTag,
        KeepsReceipt = KeepsReceipt,
        Deadline = Deadline,
        ExpiresAt = ExpiresAt,
        Fingerprint = Fingerprint,
        Kind = Kind,
        By = By,
        Ttl = Ttl,
        Delay = Delay,
        Age = Math.Max(1, (long)Math.Ceiling(age.TotalMilliseconds)),
    };

    /// <summary>Converts a change into the form that is sent.</summary>
    internal static KeyChange From(Change change) => new()
    {
        IdHigh = change.Id.High,
        IdLow = change.Id.Low,
        Value = Bytes.Of(change.Value),
        ContentType = change.Value?.ContentType,
        Condition = (byte)change.Condition.Kind,
        ConditionRevision = change.Condition.Revision,
        ConditionTag = change.Condition.Tag,
        ExpiresAt = change.Expiry.Milliseconds,
        Fingerprint = change.Fingerprint,
        Kind = (byte)change.Kind,
        By = change.By,
        Ttl = change.TimeToLive.WholeMilliseconds(),
        Delay = change.Delay.WholeMilliseconds(),
        Age = change.RepeatAge.WholeMilliseconds(),
        KeepsReceipt = change.KeepsReceipt,
    };

    /// <summary>Validates a received change and converts it to the form that the store uses.</summary>
    /// <exception cref="ArgumentException">
    /// A client sent a change that is not valid.
    /// </exception>
    internal Change ToChange()
    {
        if (Value?.Length > Limits.ValueBytes)
            throw new ArgumentException($"The value is longer than {Limits.ValueBytes} bytes.");
        var condition = OrleansKv.Condition.From((ConditionKind)Condition, ConditionRevision, ConditionTag)
            ?? throw new ArgumentException($"The condition {Condition} is unknown.");
        var operation = OperationTable.Find((ChangeKind)Kind, Value is not null)
            ?? throw new ArgumentException($"The kind {Kind} is unknown.");
        if (operation.Has(Takes.Value) != Value is not null)
            throw new ArgumentException($"The kind {Kind} {(Value is null ? "needs a" : "takes no")} value.");
        if (ConditionRevision < 0 || ExpiresAt < 0 || Deadline < 0)
            throw new ArgumentException("A revision, an expiry or a deadline is negative.");
        if (ExpiresAt > LatestExpiry) // once stored, the key could no longer be read
            throw new ArgumentException("The expiry is after the year 9999.");
        if (Ttl < 0 || Ttl > Limits.TimeToLive.TotalMilliseconds)
            throw new ArgumentException(
                $"The time to live must be 0 to {Limits.TimeToLive.TotalMilliseconds} milliseconds.");
        if (Age < 0) throw new ArgumentException("The age of a retry is negative.");
        if (IdHigh == 0 && IdLow == 0) // otherwise every such change would count as a retry of the first
            throw new ArgumentException("The change has no id: use a random one, and the same for its retries.");
        if (System.Text.Encoding.UTF8.GetByteCount(ContentType ?? "") > Limits.ContentTypeBytes)
            throw new ArgumentException($"The media type is longer than {Limits.ContentTypeBytes} bytes.");
        var value = Bytes.ToValue(Value, ContentType);
        return new(new(IdHigh, IdLow), value, condition)
        {
            Kind = (ChangeKind)Kind,
            By = By,
            Expiry = new(ExpiresAt),
            TimeToLive = Durations.FromMilliseconds(Ttl),
            Delay = Durations.FromMilliseconds(Delay),
            Fingerprint = Fingerprint,
            RepeatAge = Durations.FromMilliseconds(Age),
            KeepsReceipt = KeepsReceipt && Fingerprint != 0,
        };
    }
}
