using System.Security.Cryptography;
using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>Treats a range of keys as a queue, from which workers atomically take entries.</summary>
internal static class Queues
{
    /// <summary>
    /// The maximum number of attempts at one take. An attempt is repeated only if another worker got the entry, so the
    /// queue as a whole still makes progress.
    /// </summary>
    private const int TakeRounds = 100;

    /// <summary>
    /// The prefix of the keys that record the result of each take for its retries. These keys never have a value: the
    /// taken entry is stored in their tombstones, until those are erased.
    /// </summary>
    private const string Receipts = "_takes/";

    /// <summary>Deletes and returns the first key of a range that no other worker is trying to take.</summary>
    /// <param name="idempotency">If given, a retry for the same range returns the same entry, or again none.</param>
    /// <param name="bytesOf">Returns the memory that a value takes in the response.</param>
    /// <returns>Null if the range is empty.</returns>
    public static async ValueTask<Result<Taken?>> TakeAsync(
        this StoreEngine engine, Caller caller, ListQuery range, Idempotency? idempotency, Func<Value, long> bytesOf,
        CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Write, range.Prefix) is { } forbidden) return forbidden;
        var next = range with { Limit = 1, Mode = ListMode.Next };
        // The engine, not the caller, picks the keys of the entry and the receipt, so the caller's prefixes and key
        // length limit must not block the take.
        var taker = caller with
        {
            Grant = Grant.Everything(caller.Grant.Holder),
            Rules = caller.Rules with { HasNodeLimits = false },
        };
        // Detect a retry before listing. The listing reserves the entry that it returns, so other takes would skip an
        // entry that the retry does not need.
        if (idempotency is { } id && await MayBeRepeatAsync(engine, taker, range, id, cancellation)
            && await DeleteOnceAsync(engine, taker, range, null, id, onlyIfRepeat: true, cancellation) is var earlier
            && earlier.Value?.Outcome is not Outcome.ConditionFailed)
            return earlier;
        for (var round = 0; round < TakeRounds; round++)
        {
            var listed = await engine.ListValuesAsync(caller, next, bytesOf, cancellation);
            if (listed.Refusal is { } noPage) return noPage;
            if (listed.Value.Error is { } error) return new Taken(new Outcome.NotApplied(error), null);
            var first = listed.Value.Keys is [var found, ..] ? found : null;
            var taken = idempotency is { } given
                ? await DeleteOnceAsync(engine, taker, range, first, given, onlyIfRepeat: false, cancellation)
                : first is { } entry ? await DeleteAsync(engine, taker, entry, cancellation)
                : (Taken?)null;
            if (taken.Value?.Outcome is not Outcome.ConditionFailed) return taken;
        }
        return new Refusal.Overloaded();
    }

    private static async ValueTask<bool> MayBeRepeatAsync(
        StoreEngine engine, Caller caller, ListQuery range, Idempotency idempotency, CancellationToken cancellation) =>
        idempotency.Age > TimeSpan.Zero
        || await engine.ReadTogetherAsync(caller, [Key.From(Receipts + HashOf(range, idempotency))], cancellation)
            is { Refusal: null, Value: [{ Version.Revision: > 0 }] };

    private static string HashOf(ListQuery range, Idempotency idempotency)
    {
        var scope = $"{range.Prefix.Length} {range.From?.Length} {range.To?.Length} {range.Descending} "
            + $"{range.Prefix}{range.From}{range.To}{idempotency.Text}";
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(scope)), 0, 16);
    }

    /// <summary>
    /// Deletes a listed entry if it is unchanged. After an unknown outcome it retries once with the same id, which
    /// determines the outcome if the retry commits.
    /// </summary>
    private static async ValueTask<Result<Taken?>> DeleteAsync(
        StoreEngine engine, Caller caller, ListedKey listed, CancellationToken cancellation)
    {
        var delete = Change.Delete(engine.Ids.Next(), listed.Entry.Revision);
        var ended = await engine.ChangeAsync(caller, listed.Key, delete, cancellation);
        if (ended.Value is Outcome.Unknown)
        {
            var again = await engine.ChangeAsync(caller, listed.Key, delete, cancellation);
            if (again.Value is Outcome.Committed) ended = again;
        }
        return ended.Refusal is { } refusal ? refusal : new Taken(ended.Value, listed);
    }

    /// <summary>
    /// Deletes a listed entry and, in the same transaction, stores the result (a receipt) at a key that every attempt
    /// locks. An empty range gets a receipt too: otherwise a delayed first attempt could take an entry after its retry
    /// was answered without one.
    /// </summary>
    /// <param name="onlyIfRepeat">
    /// True to only look for an earlier attempt. If none has committed, the call fails as if the entry were gone.
    /// </param>
    private static async ValueTask<Result<Taken?>> DeleteOnceAsync(
        StoreEngine engine, Caller caller, ListQuery range, ListedKey? listed, Idempotency idempotency,
        bool onlyIfRepeat, CancellationToken cancellation)
    {
        var hash = HashOf(range, idempotency);
        Key[] keys = listed is { } entry ? [Key.From(Receipts + hash), entry.Key] : [Key.From(Receipts + hash)];
        var isGone = false;
        var plan = new TransactionPlan(keys, Enumerable.Range(0, keys.Length).ToHashSet(), (states, _) =>
        {
            isGone = listed is { } wanted ? states[1].Found?.Revision != wanted.Entry.Revision : onlyIfRepeat;
            return new(isGone
                ? TransactionDecision.None
                : new([.. keys.Select((_, i) => new KeyUpdate(i, null))], ReceiptOf(listed)));
        })
        {
            Identity = (idempotency with { Text = Receipts + hash, KeepsReceipt = false }).IdentifyTransaction(1),
            IsRuledOut = isUntouched => isUntouched(0),
        };
        var ended = await engine.TransactAsync(caller, plan, cancellation);
        if (ended.Refusal is { } refusal) return refusal;
        if (ended.Value is not Outcome.Committed committed) return new Taken(ended.Value, null);
        if (committed.Value is { } receipt) listed = Read(receipt.Bytes.Span);
        else if (isGone) return new Taken(new Outcome.ConditionFailed(null), null);
        return listed is null ? null : new Taken(committed, listed);
    }

    /// <summary>
    /// Encodes the result of a take for its retries. The format is persistent (src/Consensus/Codec/FORMAT.md).
    /// </summary>
    private static ReadOnlyMemory<byte> ReceiptOf(ListedKey? taken)
    {
        var to = new ByteWriter(64 + (taken?.Entry.Value.Bytes.Length ?? 0));
        to.Flag(taken is not null);
        if (taken is not var (key, entry)) return to.WrittenMemory;
        to.Text(key.Text);
        to.Number(entry.Revision);
        to.Number(entry.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
        to.Value(entry.Value);
        return to.WrittenMemory;
    }

    private static ListedKey? Read(ReadOnlySpan<byte> receipt)
    {
        var from = new ByteReader(receipt);
        if (!from.Flag()) return null;
        var (key, revision, expiry) = (Key.Existing(from.Text(Limits.KeyBytes)), from.Number(), from.Number());
        DateTimeOffset? expiresAt = expiry == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(expiry);
        return new(key, new(from.Value(), revision, expiresAt));
    }
}

/// <summary>The result of taking an entry from a queue, unless the queue was found empty.</summary>
/// <param name="Entry">The entry that was deleted, or may have been; null if there is none to return.</param>
internal sealed record Taken(Outcome Outcome, ListedKey? Entry);
