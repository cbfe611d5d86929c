namespace OrleansKv;

// Members kept for programs written against releases up to 0.3: times and durations in milliseconds, and a positional
// constructor.
public sealed partial record Change
{
    /// <summary>
    /// The value of <see cref="SentAfter"/> for a change that was first sent at an unknown time long ago.
    /// </summary>
    public const long LongAgo = 1;

    /// <summary>Creates a change, with its times in Unix milliseconds.</summary>
    public Change(
        OperationId Id, Value? Value, Condition Condition, long ExpiresAt = 0, uint Fingerprint = 0,
        ChangeKind Kind = ChangeKind.Write, long By = 0, long AsOf = 0)
        : this(Id, Value, Condition) =>
        (this.ExpiresAt, this.Fingerprint, this.Kind, this.By, this.AsOf) = (ExpiresAt, Fingerprint, Kind, By, AsOf);

    /// <summary><see cref="Expiry"/> in Unix milliseconds.</summary>
    public long ExpiresAt { get => Expiry.Milliseconds; init => Expiry = new(value); }

    /// <summary>The time of the proposal in Unix milliseconds. The store sets it.</summary>
    public long AsOf { get; init; }

    /// <summary><see cref="TimeToLive"/> in milliseconds.</summary>
    public long Ttl { get => TimeToLive.WholeMilliseconds(); init => TimeToLive = Durations.FromMilliseconds(value); }

    /// <summary><see cref="RepeatAge"/> in milliseconds.</summary>
    public long Age { get => RepeatAge.WholeMilliseconds(); init => RepeatAge = Durations.FromMilliseconds(value); }

    /// <summary><see cref="FirstSentAfter"/> in Unix milliseconds.</summary>
    public long SentAfter { get => FirstSentAfter.Milliseconds; init => FirstSentAfter = new(value); }

    /// <summary>The time by which the change had been sent, in Unix milliseconds. Set by the store.</summary>
    public long SentBy { get; init; }

    /// <summary>
    /// The length limit of an append; 0: <see cref="Limits.ValueBytes"/>. The engine's limit applies if it has set one,
    /// and otherwise the limit that a program passed in <see cref="By"/>.
    /// </summary>
    internal long MaxLength => Options.MaxLength ?? By;

    /// <summary>A copy of this change with an absolute expiry.</summary>
    /// <param name="unixMilliseconds">The time from which the time to live counts.</param>
    public Change WithExpiryFrom(long unixMilliseconds) => ExpiringFrom(new(unixMilliseconds));

    /// <summary>Deconstructs the change into the arguments of its constructor.</summary>
    public void Deconstruct(
        out OperationId Id, out Value? Value, out Condition Condition, out long ExpiresAt, out uint Fingerprint,
        out ChangeKind Kind, out long By, out long AsOf)
    {
        (Id, Value, Condition, ExpiresAt) = (this.Id, this.Value, this.Condition, this.ExpiresAt);
        (Fingerprint, Kind, By, AsOf) = (this.Fingerprint, this.Kind, this.By, this.AsOf);
    }
}
