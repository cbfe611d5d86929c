namespace OrleansKv.Consensus;

/// <summary>An applied change and its result, which the entry keeps so that it can recognize a retry.</summary>
/// <param name="Number">
/// The number that the change returned, such as the sum of an increment. A retry gets this number, even if the value
/// has changed since (rule R18).
/// </param>
/// <param name="SentBy">
/// An upper bound for when the applied attempt was sent, in Unix milliseconds (rule R60); 0: not recorded.
/// <see cref="RetryChecks"/> has an example.
/// </param>
internal readonly record struct AppliedChange(
    OperationId Id, long Revision, bool Created, uint Fingerprint, long? Number = null, long SentBy = 0)
{
    public bool ReturnedValue { get; init; }

    /// <summary>
    /// The value that the change returned; null if there was none, or the entry ran out of room for it (rule R18).
    /// </summary>
    public Value? Value { get; init; }

    /// <summary>Whether this records the given request, and not a different one with the same id.</summary>
    public bool IsOf(OperationId id, uint fingerprint) =>
        Id == id && (fingerprint == 0 || Fingerprint == 0 || fingerprint == Fingerprint);

    /// <summary>The result that a retry gets; null if the value that the change returned was dropped.</summary>
    public Outcome.Committed? Result =>
        ReturnedValue && Value is null ? null : new(Revision, Created, Number) { Value = Value };
}
