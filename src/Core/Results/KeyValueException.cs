namespace OrleansKv;

/// <summary>An operation did not succeed; the subclass says what is known about its outcome.</summary>
/// <remarks>
/// The subclasses keep their members in <see cref="Exception.Data"/>, which Orleans carries from a grain to its caller.
/// So the HTTP client needs no Orleans package, and no caller has to register a codec.
/// </remarks>
public abstract class KeyValueException(string message) : Exception(message)
{
    /// <summary>
    /// The namespace to register with Orleans, which serializes only exceptions from allowed namespaces.
    /// </summary>
    internal const string Namespace = nameof(OrleansKv);
}

/// <summary>The condition failed; nothing was changed.</summary>
public sealed class ConditionFailedException : KeyValueException
{
    /// <summary>Creates the exception for a key and its current revision.</summary>
    /// <param name="revision">Null if the key has no value.</param>
    public ConditionFailedException(string key, long? revision)
        : base(revision is null
            ? $"The condition on {key} failed: the key has no value."
            : $"The condition on {key} failed for its current value, which has revision {revision}.")
    {
        Data[nameof(Key)] = key;
        Data[nameof(Revision)] = revision;
    }

    /// <summary>The key whose condition failed.</summary>
    public string Key => Data[nameof(Key)] as string ?? "";

    /// <summary>The current revision of the key; null when it has no value.</summary>
    public long? Revision => Data[nameof(Revision)] as long?;
}

/// <summary>
/// The change was definitely not applied and will not be applied later: it is safe to retry.
/// </summary>
public sealed class ChangeNotAppliedException(string reason)
    : KeyValueException($"The change was not applied: {reason}");

/// <summary>
/// Too few replicas have room on their disks for another value: the change was definitely not applied. Delete keys or
/// free disk space; deletes are still accepted.
/// </summary>
public sealed class InsufficientStorageException(string reason)
    : KeyValueException($"The change was not applied: {reason}");

/// <summary>
/// The change may have taken effect, or may in the next seconds. A retry is safe if the change is conditional on a
/// revision, or if you gave it an idempotency key. UpdateAsync and UpdateManyAsync have neither: a second call may
/// apply its function again, unless the function recognizes its own earlier change. To learn the outcome without a
/// retry, read the key with <see cref="Consistency.Settled"/>, which decides the change immediately.
/// </summary>
public sealed class OutcomeUnknownException(string reason)
    : KeyValueException(
        "The change may have taken effect, or may in the next seconds (for a key, read it with Consistency.Settled "
        + $"to find out): {reason}")
{
    /// <summary>
    /// Whether the store may have forgotten the change's id, so that a retry could apply the change twice. If so, read
    /// the key with <see cref="Consistency.Settled"/> instead of retrying.
    /// </summary>
    public bool IsForgotten
    {
        get => Data[nameof(IsForgotten)] is true;
        init => Data[nameof(IsForgotten)] = value;
    }
}

/// <summary>No node could answer within the deadline; nothing was changed.</summary>
public sealed class StoreUnavailableException(string reason)
    : KeyValueException($"No node could answer: {reason}");

/// <summary>
/// The idempotency key was used before, for a different request on this key; nothing was changed.
/// </summary>
public sealed class IdempotencyMismatchException(string key)
    : KeyValueException(
        $"An earlier, different change of {key} had the same idempotency key. Use a new idempotency key for each "
        + "distinct change.");

/// <summary>The key does not hold an integer, or the sum does not fit in 64 bits; nothing was changed.</summary>
public sealed class IncrementRefusedException(string reason) : KeyValueException(reason);

/// <summary>
/// A node refused the request: it is malformed, exceeds one of the node's limits, or does not apply to the value.
/// </summary>
public sealed class RequestRefusedException : KeyValueException
{
    /// <summary>Creates the exception from the HTTP status, problem type and detail of a node's answer.</summary>
    /// <param name="detail">The human-readable reason.</param>
    public RequestRefusedException(int status, string? type, string detail)
        : base($"{detail} ({status}{(type is null ? "" : " " + type)})")
    {
        Data[nameof(Status)] = status;
        Data[nameof(Type)] = type;
        Data[nameof(Detail)] = detail;
    }

    /// <summary>The HTTP status; Orleans clients get the same number.</summary>
    public int Status => Data[nameof(Status)] as int? ?? 0;

    /// <summary>The stable problem type, such as "value-too-long"; docs/http.md lists them.</summary>
    public string? Type => Data[nameof(Type)] as string;

    internal string Detail => Data[nameof(Detail)] as string ?? Message;

    internal static RequestRefusedException NoSnapshot(string detail) => new(409, "no-snapshot", detail);
}
