namespace OrleansKv;

/// <summary>One change of one key, as a client requested it.</summary>
/// <param name="Id">Identifies the change, so that a retry is recognized.</param>
/// <param name="Value">
/// The new value; null: a write deletes the key. The other kinds compute the value from the current one, and from this
/// one if they take any.
/// </param>
/// <param name="ExpiresAt">
/// Unix milliseconds from which the key is overdue; 0: never. A change that computes a value sets it only if it creates
/// the key.
/// </param>
/// <param name="Fingerprint">
/// A hash of the client's request: a request with the same id and another hash is refused. 0: not checked.
/// </param>
/// <param name="By">
/// The number that an increment adds. For a change that makes the value longer, the maximum length of the result;
/// 0: <see cref="Limits.ValueBytes"/>.
/// </param>
/// <param name="AsOf">
/// The time of the proposal, in Unix milliseconds: a change does not build on a value that is overdue by then (rule
/// R19). 0: not checked.
/// </param>
public sealed record Change(
    OperationId Id,
    Value? Value,
    Condition Condition,
    long ExpiresAt = 0,
    uint Fingerprint = 0,
    ChangeKind Kind = ChangeKind.Write,
    long By = 0,
    long AsOf = 0)
{
    /// <summary>A <see cref="SentAfter"/> that says no more than that it was long ago.</summary>
    public const long LongAgo = 1;

    /// <summary>
    /// Milliseconds until the key expires. The node that proposes the change sets <see cref="ExpiresAt"/> from it, by
    /// the clocks of a majority (rule R47). 0: the expiry is as given.
    /// </summary>
    public long Ttl { get; init; }

    /// <summary>
    /// Of a repeat: milliseconds since its first attempt was sent, by the monotonic clock of the client. 0: this is the
    /// first attempt, or the client does not say.
    /// </summary>
    public long Age { get; init; }

    /// <summary>
    /// Its first attempt was sent after this time, in Unix milliseconds by the clocks of a majority (rule R60). The
    /// node that receives it sets this, from the age or from the time at which a node received that attempt. 0: not
    /// known.
    /// </summary>
    public long SentAfter { get; init; }

    /// <summary>
    /// It had been sent by this time, in Unix milliseconds by the clocks of a majority (rule R60). 0: not recorded.
    /// MaxValue: the clocks are not known.
    /// </summary>
    public long SentBy { get; init; }

    /// <summary>Whether it removes the value.</summary>
    public bool IsDelete => OperationTable.Find(Kind, Value is not null) is { Deletes: true };

    internal OperationInfo Operation => OperationTable.Find(Kind, Value is not null)
        ?? throw new InvalidOperationException($"The kind {Kind} is unknown.");

    /// <summary>The feature level from which nodes carry it out: a condition with a tag belongs to level 2.</summary>
    internal int Level => Math.Max(Operation.Level, Condition.Tag is null ? 1 : 2);

    /// <summary>Whether it depends on the bytes of the current value, or keeps them (rule R19).</summary>
    internal bool BuildsOnValue => Kind != ChangeKind.Write || Condition.Tag is not null;

    /// <summary>The <see cref="Fingerprint"/> that it has if its id is from a client.</summary>
    internal uint HashOfRequest() => IdempotencyKeys.Fingerprint(Condition, Value, Ttl + ExpiresAt, Kind, By);

    /// <summary>The same change with an absolute expiry.</summary>
    /// <param name="unixMilliseconds">The time from which the time to live counts.</param>
    public Change WithExpiryFrom(long unixMilliseconds) =>
        Ttl == 0 ? this : this with { ExpiresAt = unixMilliseconds + Ttl, Ttl = 0 };

    /// <summary>Stores a value.</summary>
    public static Change Set(
        OperationId id, Value value, Condition condition = default, long expiresAt = 0) =>
        new(id, value, condition, expiresAt);

    /// <summary>
    /// Deletes the key. Without a value the condition fails, so the result says whether the key existed.
    /// </summary>
    public static Change Delete(OperationId id, long? revision = null) =>
        new(id, null, revision is { } r ? Condition.At(r) : Condition.Exists);

    /// <summary>Adds to the current integer; a key without a value counts from 0.</summary>
    public static Change Increment(
        OperationId id, long by, Condition condition = default, long expiresAt = 0) =>
        new(id, null, condition, expiresAt, Kind: ChangeKind.Increment, By: by);

    /// <summary>Changes the expiry and nothing else; without a value the condition fails.</summary>
    public static Change Touch(OperationId id, long expiresAt, long? revision = null) => new(
        id, null, revision is { } r ? Condition.At(r) : Condition.Exists, expiresAt, Kind: ChangeKind.Touch);
}
