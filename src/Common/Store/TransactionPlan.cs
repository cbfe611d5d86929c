namespace OrleansKv;

/// <summary>
/// A transaction as the store runs it: its keys, and a function that computes updates from their states.
/// </summary>
/// <param name="Keys">At least one, and distinct; either all ordinary keys or all application keys.</param>
/// <param name="MayWrite">The indexes of the keys that may be updated. If empty, nothing is locked or written.</param>
/// <param name="Decide">
/// Computes the updates from a consistent view of the keys, and the time from which a time to live counts. It may be
/// called again with newer states, so it must have no side effects. Operations that wait for these keys abort the
/// transaction after a second.
/// </param>
internal sealed record TransactionPlan(
    IReadOnlyList<Key> Keys, IReadOnlySet<int> MayWrite,
    Func<IReadOnlyList<KeyState>, UnixTime, ValueTask<TransactionDecision>> Decide)
{
    public static readonly Outcome TooMuchWritten =
        new Outcome.TooLong("A transaction may write at most 4 MiB of values: split it. Nothing was changed.")
        {
            Cause = Cause.TooMuchWritten,
        };

    /// <summary>
    /// The change that carries the transaction's id and, for a client's request, its fingerprint and age. It is a
    /// placeholder, unless the plan <see cref="IsOneChange"/>.
    /// </summary>
    public Change Identity { get; init; } = new(default, null, default);

    /// <summary>
    /// The ids of several client requests that are combined in this transaction. The decision function must recognize
    /// their retries itself, from <see cref="KeyState.Receipt"/> and <see cref="KeyState.MayHaveLost"/>.
    /// </summary>
    public IReadOnlyList<(Change Change, Arrival Arrival)> Requests { get; init; } = [];

    /// <summary>The index of the receipt key that the store has added (rule R180); null if there is none.</summary>
    public int? ReceiptIndex { get; init; }

    /// <summary>
    /// Whether the plan only applies its <see cref="Identity"/> to its first key. That key then records the change as
    /// it would without a transaction, so attempts of either kind recognize each other (rule R181).
    /// </summary>
    public bool IsOneChange { get; init; }

    /// <summary>Whether a client may retry the transaction, and expects it to be applied only once.</summary>
    public bool MayBeRetried => MayWrite.Count > 0 && (Identity.Fingerprint != 0 || Requests.Count > 0);

    /// <summary>
    /// Decides, for a retry, whether an earlier commit is ruled out. Its argument tells whether the key at an index was
    /// definitely not written by an earlier attempt. If null, every key in <see cref="MayWrite"/> must pass that test.
    /// </summary>
    public Func<Func<int, bool>, bool>? IsRuledOut { get; init; }

    /// <summary>
    /// Rebuilds the stored result of an earlier attempt from the parts that its keys still hold (at least one). The
    /// function returns null if a part is missing.
    /// </summary>
    public Func<IReadOnlyList<Value>, Value?> JoinReceipts { get; init; } = receipts => receipts[0];

    /// <summary>
    /// Chooses additional keys from the states of the initial keys, which stay locked. The additional keys may be
    /// written, and the decision gets their states last. May be called repeatedly. Only for a plan that may write.
    /// </summary>
    public Func<IReadOnlyList<KeyState>, IReadOnlyList<Key>>? MoreKeys { get; init; }

    public Sharing Sharing { get; init; }

    /// <summary>
    /// Predicts that the transaction will write nothing, given this node's local revision for each key index. If so,
    /// the keys are first read without locks. Cannot be combined with <see cref="MoreKeys"/>.
    /// </summary>
    public Func<Func<int, RevisionHint>, bool>? IsOutdated { get; init; }

    /// <summary>The maximum total size of the values that the transaction may return, in bytes.</summary>
    public long MaxReadBytes { get; init; } = long.MaxValue;

    /// <summary>Whether the decision bounds its own response, so that the values may exceed the read limit.</summary>
    public bool LimitsItsAnswer { get; init; }

    /// <summary>The maximum total size of the values of the transaction's keys, in bytes.</summary>
    public long MaxValueBytes => LimitsItsAnswer ? MaxLockedBytes : MaxReadBytes;

    /// <summary>
    /// The maximum total size, in bytes, of the keys that the transaction locks, including their histories and
    /// operation ids. Each lock carries its whole entry, and a stream to a peer drops messages once 32 MiB are queued.
    /// </summary>
    public long MaxLockedBytes => Math.Min(MaxReadBytes, int.MaxValue) + (8 * Limits.ValueBytes);
}

/// <summary>How a transaction behaves when other transactions need the same keys.</summary>
internal enum Sharing
{
    /// <summary>The transaction may run in a group with others, and is retried until its deadline.</summary>
    Usual,

    /// <summary>The transaction is slow to decide, so it never joins a group commit.</summary>
    Alone,

    /// <summary>
    /// The caller has a fallback, so the transaction waits for no group, is tried once, and never locks just to read.
    /// </summary>
    Optional,
}

/// <summary>The state of a key as a transaction sees it. A value past its expiry counts as absent.</summary>
/// <param name="Value">Null if the key has no value.</param>
/// <param name="Revision">The key's current revision. An update increments it.</param>
internal sealed record KeyState(Value? Value, long Revision, UnixTime Expiry, KeyVersion Version)
{
    /// <summary>
    /// The result that the last change stored in this key's tombstone, to answer a retry until the key is erased.
    /// </summary>
    public Value? Receipt { get; init; }

    /// <summary>Roughly when the key's last change was made; none if that was not recorded.</summary>
    public UnixTime ChangedAt { get; init; }

    /// <summary>
    /// The ids of those <see cref="TransactionPlan.Requests"/> whose stored result may have been cleared or erased.
    /// </summary>
    public IReadOnlyList<OperationId> MayHaveLost { get; init; } = [];

    /// <summary>This state as the result of a get; null if the key has no value.</summary>
    public ReadResult.Found? Found => Value is null
        ? null
        : new(Value, Revision, Expiry.IsNone ? null : DateTimeOffset.FromUnixTimeMilliseconds(Expiry.Milliseconds));
}

/// <summary>
/// A version that differs after every change of a key, including a deletion or a clear. For a key that was never
/// written, this holds only for half of timing.grace: after that, it may have been created, deleted and erased.
/// </summary>
/// <param name="Revision">0: no change of the key is known.</param>
internal readonly record struct KeyVersion(long Epoch, long Revision);

/// <summary>The writes that a transaction has decided on.</summary>
/// <param name="Updates">At most one for each key.</param>
/// <param name="Receipt">
/// The result to store for a retry. Used only if the request has a fingerprint and there are updates.
/// </param>
internal sealed record TransactionDecision(IReadOnlyList<KeyUpdate> Updates, ReadOnlyMemory<byte> Receipt = default)
{
    public static readonly TransactionDecision None = new([]);

    /// <summary>
    /// The whole result, for the plan's receipt key. It is stored even without updates. Null if the request is rejected
    /// for a passing reason, such as overload, so that a repeat is decided again.
    /// </summary>
    public ReadOnlyMemory<byte>? Answer { get; init; }
}

/// <summary>A transaction's write of one key.</summary>
/// <param name="Index">The index of the key in the plan.</param>
/// <param name="Value">Null: the key is deleted.</param>
internal readonly record struct KeyUpdate(int Index, Value? Value, UnixTime Expiry = default)
{
    /// <summary>A result that this key stores for retries, instead of the result of the whole transaction.</summary>
    public Value? Receipt { get; init; }

    /// <summary>The number or value that this key stores for retries, in the form of a single-key change.</summary>
    public Outcome.Committed? Result { get; init; }
}
