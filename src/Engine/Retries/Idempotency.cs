using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>
/// A client's idempotency key with the timing of its first attempt, by which a retried change is applied only once
/// (rule R60).
/// </summary>
/// <param name="Text">The idempotency key, which must pass <see cref="IdempotencyKeys.IsValid"/>.</param>
/// <param name="Age">How long ago the first attempt was sent; zero if the client did not say.</param>
/// <param name="Received">When a node received the first attempt; none if the client did not say.</param>
internal readonly record struct Idempotency(string Text, TimeSpan Age = default, UnixTime Received = default)
{
    /// <summary>
    /// Whether the answer is stored in a receipt key (rule R180), because a repeat may come without an age. A client
    /// can save that cost if it uses the idempotency key for one call only, and sends the age with every retry.
    /// </summary>
    public bool KeepsReceipt { get; init; }

    /// <summary>
    /// Returns the change with its retry data and an operation id derived from the idempotency key, so that every
    /// attempt has the same id at every node.
    /// </summary>
    public Change Identify(Key key, Change change) => change with
    {
        Id = IdempotencyKeys.ToOperationId(key, Text),
        Fingerprint = change.HashOfRequest(),
        KeepsReceipt = KeepsReceipt,
        RepeatAge = Age,
        FirstReceived = Received,
    };

    /// <summary>
    /// Returns the <see cref="TransactionPlan.Identity"/> that all attempts at a transaction share. Its id never
    /// collides with that of a single-key change.
    /// </summary>
    /// <param name="fingerprint">A hash of the parts of the request that must be the same in a retry.</param>
    public Change IdentifyTransaction(uint fingerprint) =>
        Identify(OfTransactions, new(default, null, default)) with { Fingerprint = Math.Max(fingerprint, 1) };

    private static Key OfTransactions => new SlotExecution(default, 0, 0).SlotKey;
}
