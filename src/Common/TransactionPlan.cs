namespace OrleansKv;

/// <summary>A transaction as the store carries it out: its keys, and what it makes of their states.</summary>
/// <param name="Keys">Distinct, at least one; all ordinary, or all of applications.</param>
/// <param name="MayWrite">The indexes of those that a decision may update. None: nothing is locked or written.</param>
/// <param name="Decide">
/// Gets the state of each key, all of one instant, and the time from which a time to live counts. It may be called
/// again with newer states, so it must have no effects. Others wait for it: after a second they abort it.
/// </param>
public sealed record TransactionPlan(
    IReadOnlyList<Key> Keys, IReadOnlySet<int> MayWrite,
    Func<IReadOnlyList<KeyState>, UnixTime, ValueTask<TransactionDecision>> Decide)
{
    public static readonly WriteResult TooMuchWritten = new WriteResult.TooLong(
        "A transaction may write at most 4 MiB of values, or 1 MiB with its keys until all nodes run 0.5: split it. "
        + "Nothing was changed.");

    /// <summary>
    /// Has the id of the transaction, and of a client's request also its fingerprint and the age of a retry. Nothing
    /// else in it counts.
    /// </summary>
    public Change Identity { get; init; } = new(default, null, default);

    /// <summary>
    /// The identities of requests that share the transaction, and whose retries the decision recognizes by itself, from
    /// <see cref="KeyState.Receipt"/> and <see cref="KeyState.MayHaveLost"/>.
    /// </summary>
    public IReadOnlyList<Change> Requests { get; init; } = [];

    /// <summary>Whether a client may send it again, and expects it to be applied once.</summary>
    public bool MayBeRetried => MayWrite.Count > 0 && (Identity.Fingerprint != 0 || Requests.Count > 0);

    /// <summary>
    /// Whether no earlier attempt has committed, given the indexes of the keys that definitely were not written by one.
    /// Null: only if that holds for all keys.
    /// </summary>
    public Func<Func<int, bool>, bool>? IsRuledOut { get; init; }

    /// <summary>Makes one receipt of those that the keys still have, at least one; null if a part is missing.</summary>
    public Func<IReadOnlyList<Value>, Value?> JoinReceipts { get; init; } = receipts => receipts[0];

    /// <summary>
    /// Names further keys from the states of the first, which stay locked. They may be written, and their states follow
    /// the others in the decision. It may be called again. Only for a plan that may write.
    /// </summary>
    public Func<IReadOnlyList<KeyState>, IReadOnlyList<Key>>? MoreKeys { get; init; }

    public Sharing Sharing { get; init; }

    /// <summary>
    /// Guesses that the decision will write nothing, from the revisions that this node's replica has for the indexes of
    /// the keys. Then the keys are read before they are locked. Not together with <see cref="MoreKeys"/>.
    /// </summary>
    public Func<Func<int, long>, bool>? IsOutdated { get; init; }

    /// <summary>The most bytes that the values of its keys may have together.</summary>
    public long MaxReadBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The most bytes that its keys may hold with their histories and ids, if it locks them. Each lock carries its
    /// whole entry, and a stream to a peer drops messages once 32 MiB wait.
    /// </summary>
    public long MaxLockedBytes => Math.Min(MaxReadBytes, int.MaxValue) + (8 * Limits.ValueBytes);
}

/// <summary>How a transaction gets along with others that want its keys.</summary>
public enum Sharing
{
    /// <summary>It joins a group, and is tried until its deadline.</summary>
    Usual,

    /// <summary>The transaction's decision takes long, so it joins no group.</summary>
    Alone,

    /// <summary>
    /// Its caller can do without it: it waits for no group, is tried once, and never locks just to read.
    /// </summary>
    Optional,
}

/// <summary>A key as a transaction finds it. An overdue value has expired.</summary>
/// <param name="Value">Null if it has none.</param>
/// <param name="Revision">An update gives the key the next one.</param>
public sealed record KeyState(Value? Value, long Revision, UnixTime Expiry, KeyVersion Version)
{
    /// <summary>What the last change of a key without a value has left for a retry, until the key is erased.</summary>
    public Value? Receipt { get; init; }

    /// <summary>The <see cref="TransactionPlan.Requests"/> whose receipt may have been cleared or erased.</summary>
    public IReadOnlyList<OperationId> MayHaveLost { get; init; } = [];

    /// <summary>The key as a get shows it; null if it has no value.</summary>
    public ReadResult.Found? Found => Value is null
        ? null
        : new(Value, Revision, Expiry.IsNone ? null : DateTimeOffset.FromUnixTimeMilliseconds(Expiry.Milliseconds));
}

/// <summary>
/// Differs after every change of a key, also after a deletion or a clear. For a key that was never written this holds
/// only for half of timing.grace: after that, a later deletion may have been erased.
/// </summary>
/// <param name="Revision">0: no change of the key is known.</param>
public readonly record struct KeyVersion(long Epoch, long Revision);

/// <param name="Updates">At most one for each key.</param>
/// <param name="Receipt">What a retry of the request gets, if it has a fingerprint and there are updates.</param>
public sealed record TransactionDecision(IReadOnlyList<KeyUpdate> Updates, ReadOnlyMemory<byte> Receipt = default)
{
    public static readonly TransactionDecision None = new([]);
}

/// <param name="Index">The index of the key in the plan.</param>
/// <param name="Value">Null: the key is deleted.</param>
public readonly record struct KeyUpdate(int Index, Value? Value, UnixTime Expiry = default)
{
    /// <summary>Kept by this key alone, in place of the receipt of the decision.</summary>
    public Value? Receipt { get; init; }

    /// <summary>A getdel or a take has removed the value, so the key drops its history (rule R135).</summary>
    public bool IsTaken { get; init; }
}
