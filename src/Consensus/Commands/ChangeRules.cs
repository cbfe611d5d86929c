namespace OrleansKv.Consensus;

/// <summary>What each operation does to an entry: docs/internals/protocol/registers.md, Computed changes.</summary>
internal static class ChangeRules
{
    /// <summary>Whether the condition holds for the current entry.</summary>
    public static bool Holds(this Condition condition, Entry entry) => condition.HoldsFor(entry.Value, entry.Revision);

    /// <summary>
    /// Whether the value had expired when the change was proposed. False if the attempt carries no proposal time.
    /// </summary>
    internal static bool FindsOverdue(this ChangeAttempt attempt, Entry entry) =>
        !attempt.ProposedAt.IsNone && entry.IsOverdue(attempt.ProposedAt.Milliseconds);

    /// <summary>Computes the value, the expiry and the result that a change produces.</summary>
    /// <param name="entry">The current entry. It must meet the change's condition, and must not have expired.</param>
    internal static Update Apply(Change change, Entry entry) => change.Kind switch
    {
        // An AtLeast or AtMost condition counts an absent key as 0, so it can hold although the key is missing.
        _ when change.Condition.IsBound && change.Operation.NeedsKey && entry.IsTombstone =>
            Update.Refuse(new Outcome.ConditionFailed(null)),
        ChangeKind.Write => new(change.Value, change.Expiry),
        ChangeKind.Increment => Increment(change, entry),
        ChangeKind.Touch => new(entry.Value, change.Expiry, Number: change.Expiry.Milliseconds),
        ChangeKind.GetAndDelete when entry.IsTombstone => Update.Refuse(new Outcome.ConditionFailed(null)),
        ChangeKind.GetAndDelete => new(null, UnixTime.None, Returned: entry.Value),
        ChangeKind.Append => Append(change, change.Value!, entry),
        _ => throw new InvalidOperationException($"There is no rule for {change.Kind}."),
    };

    private static Update Increment(Change change, Entry entry)
    {
        var number = 0L;
        if (entry.Value is { } value && !IntegerValue.TryRead(value, out number))
            return Update.Refuse(new Outcome.NotANumber(entry.Revision));
        var sum = unchecked(number + change.By);
        if (change.By < 0 ? sum > number : sum < number)
            return Update.Refuse(new Outcome.Overflow(entry.RevisionOfValue));
        return new(IntegerValue.Of(sum, entry.Value?.ContentType ?? Value.Json), KeptExpiry(change, entry), sum);
    }

    private static Update Append(Change change, Value end, Entry entry)
    {
        var start = entry.Value?.Bytes ?? default;
        var type = (entry.Value ?? end).ContentType;
        if (ValueJson.IsBasedOnJson(type))
            return Update.Refuse(new Outcome.WrongType(
                "JSON cannot be appended to: store the value as text or bytes; nothing was changed."));
        if (ValueJson.IsBasedOnJson(end.ContentType))
            return Update.Refuse(new Outcome.WrongType(
                "JSON cannot be appended: send it with a type such as text/plain; nothing was changed."));
        var length = start.Length + end.Bytes.Length;
        var limit = change.Options.MaxLength is > 0 and < Limits.ValueBytes and var most ? most : Limits.ValueBytes;
        if (length > limit)
            return Update.Refuse(new Outcome.TooLong(
                $"The value would have {length} bytes, and may have at most {limit}; nothing was changed."));
        var joined = AppendBuffer.Join(start, end.Bytes.Span);
        return new(new Value(joined, type), KeptExpiry(change, entry), length);
    }

    /// <summary>
    /// The expiry after an increment or an append. An existing key keeps its expiry; a new key gets the change's.
    /// </summary>
    private static UnixTime KeptExpiry(Change change, Entry entry) =>
        entry.IsTombstone ? change.Expiry : new(entry.ExpiresAt);
}

/// <summary>The value and the expiry that a change writes, and what it returns to its client (rule R18).</summary>
/// <param name="Value">Null: the key is deleted.</param>
/// <param name="Refusal">Why the change is rejected; null if it is applied.</param>
internal readonly record struct Update(
    Value? Value, UnixTime Expiry, long? Number = null, Value? Returned = null, Outcome? Refusal = null)
{
    public static Update Refuse(Outcome why) => new(null, UnixTime.None, Refusal: why);
}
