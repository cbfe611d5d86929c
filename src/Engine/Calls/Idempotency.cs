using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>What a client sends so that its retries of a change are applied once (rule R60).</summary>
/// <param name="Text">Its idempotency key, which <see cref="IdempotencyKeys.IsValid"/> accepts.</param>
/// <param name="Age">How long ago the first attempt was sent; zero: not said.</param>
/// <param name="Received">When a node received the first attempt; none: not said.</param>
public readonly record struct Idempotency(string Text, TimeSpan Age = default, UnixTime Received = default)
{
    /// <summary>The change with the id that every attempt has, at every node.</summary>
    public Change Identify(Key key, Change change) => change with
    {
        Id = IdempotencyKeys.ToOperationId(key, Text),
        Fingerprint = change.HashOfRequest(),
        RepeatAge = Age,
        FirstSentAfter = Age == TimeSpan.Zero ? UnixTime.None : Received,
    };

    /// <summary>The <see cref="TransactionPlan.Identity"/> that every attempt has. No change has its id.</summary>
    /// <param name="fingerprint">A hash of everything that a retry must keep.</param>
    public Change IdentifyTransaction(uint fingerprint) =>
        Identify(OfTransactions, new(default, null, default)) with { Fingerprint = Math.Max(fingerprint, 1) };

    private static Key OfTransactions => new SlotExecution(default, 0, 0).SlotKey;
}
