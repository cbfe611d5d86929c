using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Runs the changes and transactions that keep a receipt (rules R180 to R182). A key remembers only its last few
/// operation ids, so such a request also writes a key of its own, in the same transaction. That key's tombstone holds
/// the answer until it is erased, and every attempt locks it.
/// </summary>
/// <param name="transact">Runs a transaction: <c>Coordinator.RunAsync</c>.</param>
/// <param name="dispatch">Applies a change of one key, without a transaction.</param>
/// <param name="read">Reads the chosen entry of a key through its owner.</param>
internal sealed class Receipts(
    Func<TransactionPlan, Deadline, Task<Outcome>> transact, ChangeRoute dispatch,
    Func<Key, Deadline, Task<Proposed>> read)
{
    /// <summary>Runs a transaction, or finds the answer to its earlier attempt.</summary>
    public Task<Outcome> TransactAsync(TransactionPlan plan, Deadline deadline)
    {
        var receipt = plan.Keys.Count;
        var receipted = plan with
        {
            Keys = [.. plan.Keys, ReceiptKeys.Of(plan.Identity.Id, plan.Keys)],
            MayWrite = plan.MayWrite.Append(receipt).ToHashSet(),
            ReceiptIndex = receipt,
            Decide = DecideAsync,
            IsOutdated = null, // a failed comparison is recorded too

            // A retry that states its age is promised more: it is not applied again even if its first attempt kept no
            // receipt. So only its own keys can rule that attempt out (rule R181).
            IsRuledOut = plan.Identity.RepeatAge == TimeSpan.Zero
                ? isUntouched => isUntouched(receipt)
                : plan.IsRuledOut,
        };
        return transact(receipted, deadline);

        async ValueTask<TransactionDecision> DecideAsync(IReadOnlyList<KeyState> states, UnixTime now)
        {
            // The plan does not know the receipt key, which comes before any further keys.
            var decision = await plan.Decide([.. states.Take(receipt), .. states.Skip(receipt + 1)], now);
            if (plan.MoreKeys is not null) decision = decision with { Updates = [.. decision.Updates.Select(Shifted)] };
            if (decision.Answer is not { } answer) return decision;
            var stored = answer.Length <= Limits.ValueBytes ? new Value(answer, Value.Binary) : null;
            var update = new KeyUpdate(receipt, null) { Result = new(0, false) { Value = stored } };
            return decision with { Updates = [.. decision.Updates, update] };
        }

        KeyUpdate Shifted(KeyUpdate update) =>
            update.Index < receipt ? update : update with { Index = update.Index + 1 };
    }

    /// <summary>Applies a change of one key, or finds the answer to its earlier attempt.</summary>
    public async Task<Outcome> ChangeAsync(Key key, Change change, Deadline deadline)
    {
        Outcome? decided = null;
        var plan = new TransactionPlan([key], new HashSet<int> { 0 }, (states, now) => new(Decide(states[0], now)))
        {
            Identity = change,
            IsOneChange = true,
        };
        return await TransactAsync(plan, deadline) switch
        {
            // EarlierCommits found the result of an earlier attempt in the key itself.
            Outcome.Committed { Revision: > 0 } earlier => earlier,

            // The receipt holds the encoded result, whether this attempt or an earlier one wrote it.
            Outcome.Committed { Value: { } answer } => Decode(answer),

            // No answer came back with the commit, so this attempt's own decision stands.
            Outcome.Committed { Cause: not Cause.AnswerLost } => decided!,
            Outcome.InsufficientStorage when change.IsDelete =>
                await DeleteOnFullDisksAsync(key, change, deadline),
            var other => other,
        };

        TransactionDecision Decide(KeyState state, UnixTime now)
        {
            var entry = new Entry(0, state.Revision, state.Value, state.Expiry.Milliseconds, 0, []);
            var update = change.Condition.Holds(entry)
                ? ChangeRules.Apply(change.ExpiringFrom(now), entry)
                : Update.Refuse(new Outcome.ConditionFailed(entry.RevisionOfValue));
            if (update.Refusal is { } refusal) return new([]) { Answer = Encode(decided = refusal) };
            var result = new Outcome.Committed(entry.Revision + 1, entry.IsTombstone, update.Number)
            {
                Value = update.Returned,
            };
            return new([new(0, update.Value, update.Expiry) { Result = result }])
            {
                Answer = Encode(decided = result),
            };
        }
    }

    /// <summary>
    /// Looks for a receipt on behalf of a retry that keeps none itself, after its keys have forgotten it (rule R181).
    /// </summary>
    /// <returns>Committed with the stored answer as its value, or a mismatch; null if no answer is found.</returns>
    public async Task<Outcome?> FindAsync(IReadOnlyList<Key> keys, Change request, Deadline deadline) =>
        request.Fingerprint != 0
        && (await read(ReceiptKeys.Of(request.Id, keys), deadline)).Proven?.Entry is { } receipt
            ? EarlierCommits.AnswerIn(receipt, request)
            : null;

    /// <summary>Like <see cref="FindAsync"/>, but decodes the answer to a change of one key.</summary>
    public async Task<Outcome?> FindChangeAsync(Key key, Change change, Deadline deadline)
    {
        var found = await FindAsync([key], change, deadline);
        return found is Outcome.Committed { Value: { } answer } ? Decode(answer) : found;
    }

    /// <summary>
    /// Deletes a key without a transaction, because full disks refuse locks (rule R182). The receipt follows as a
    /// second delete, which has room for the id but not for the answer. Until then the key's tombstone has the id.
    /// </summary>
    private async Task<Outcome> DeleteOnFullDisksAsync(Key key, Change delete, Deadline deadline)
    {
        var result = await dispatch(key, delete, deadline);
        if (result is not Outcome.Committed) return result;
        var mark = new Change(delete.Id, null, default)
        {
            Fingerprint = delete.Fingerprint,
            Options = ChangeOptions.Bulk,
        };
        return await dispatch(ReceiptKeys.Of(delete.Id, [key]), mark, deadline) is Outcome.Committed
            ? result
            : new Outcome.Unknown("The receipt of the delete could not be stored in time.");
    }

    /// <summary>Encodes the answer to a change. The format is persistent (src/Consensus/Codec/FORMAT.md).</summary>
    private static ReadOnlyMemory<byte> Encode(Outcome result)
    {
        var to = new ByteWriter(16);
        OutcomeCodec.Write(to, result);
        return to.WrittenMemory;
    }

    private static Outcome Decode(Value answer)
    {
        var from = new ByteReader(answer.Bytes.Span);
        return OutcomeCodec.ReadWrite(ref from);
    }
}
