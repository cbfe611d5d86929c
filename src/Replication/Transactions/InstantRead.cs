using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Reads several keys atomically, without locks or writes. It reads all keys twice; if none has changed, they all had
/// these values at one instant between the two reads (rule R101).
/// </summary>
internal sealed class InstantRead(
    ReplicaSet replicas, OperationClock clock, StoreTime storeTime, Refusals refusals, QuorumReader quorumReader,
    LockResolver locks, EarlierCommits earlierCommits, WaitingOperations largeReads, Replica replica,
    OwnerClient ownerClient, KeyOperations operations)
{
    /// <summary>The most pairs of reads to compare. The second read of a pair is the first of the next.</summary>
    private const int Tries = 2;

    /// <summary>How many keys are read in parallel to find an earlier attempt. Each may hold a 1 MiB value.</summary>
    private const int SearchedTogether = 8;

    private static readonly Outcome NoMemory =
        new Outcome.NotApplied("Too many large values are being read: read fewer at a time.")
        {
            Cause = Cause.Overloaded,
        };

    /// <summary>Tries to decide a transaction without locks.</summary>
    /// <param name="stamp">The transaction's operation id and timestamps.</param>
    /// <param name="first">If the plan chose additional keys from the states of its first keys, those states.</param>
    /// <returns>Null if the keys have to be locked: they kept changing, or the transaction writes.</returns>
    public async Task<Outcome?> TryAsync(
        TransactionPlan plan, ChangeAttempt stamp, Deadline deadline, KeyState[]? first = null)
    {
        var began = clock.Now;
        KeyState[]? before = null;
        using var held = new HeldValues(largeReads, plan.Keys.Count);
        var known = new (Ballot Accepted, ProvenEntry? Read)[plan.Keys.Count];
        for (var gets = 0; gets <= Tries; gets++)
        {
            var proven = await ProveTogetherAsync(plan, known, held);
            if (held.IsRefused) return NoMemory;
            if (proven is null) return TransactionRules.TooMuchRead(plan);
            var got = await Task.WhenAll(plan.Keys.Select((key, i) => GetAsync(key, proven[i], deadline, held)));
            if (held.IsRefused) return NoMemory;
            if (got.Contains(null)) return new Outcome.NotApplied(Refusals.NoAnswer);
            var states = Array.ConvertAll(got, read => TransactionRules.StateOf(read!.Entry, read.Epoch));
            if (states.Sum(state => (long)(state.Value?.Bytes.Length ?? 0)) > plan.MaxValueBytes)
                return TransactionRules.TooMuchRead(plan);

            // The additional keys were chosen from states that have changed since, so they may be the wrong keys.
            if (first?.Zip(states).Any(pair => pair.First.Version != pair.Second.Version) is true) return null;
            var elapsed = clock.Now - began;
            if (states.Length == 1
                || (before is not null && IsOneInstant(before, states, elapsed, clock.Timing.Grace)))
                return await DecideAsync(plan, stamp, got!, states, deadline);
            before = states;
            // The keys kept changing, but the stored result of an earlier attempt can be found without an atomic read.
            if (gets == Tries && plan.MayBeRetried)
                return (await earlierCommits.FindAsync(
                    plan, stamp, EntriesOf(got!), states, deadline)).Earlier;
        }
        return null;
    }

    /// <summary>
    /// Looks for an earlier attempt of a transaction whose keys are too large to be read together. Only the keys that
    /// it may write can have its id, and they need not be read atomically.
    /// </summary>
    /// <returns>Null if no earlier attempt has committed.</returns>
    public async Task<Outcome?> FindEarlierAsync(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline)
    {
        // A few keys usually rule out an earlier attempt, which saves reading up to a gigabyte for a refusal.
        if (plan.MayWrite.Count > SearchedTogether && plan.IsRuledOut is { } isRuledOut)
        {
            var few = plan.MayWrite.Take(SearchedTogether).ToHashSet();
            var sample = plan with
            {
                MayWrite = few,
                IsRuledOut = isUntouched => isRuledOut(index => few.Contains(index) && isUntouched(index)),
            };
            if (await FindEarlierAsync(sample, stamp, deadline) is null) return null;
        }
        var found = new Dictionary<int, Entry>();
        var empty = Value.FromText("");
        foreach (var indexes in plan.MayWrite.Chunk(SearchedTogether))
        {
            var part = plan with { Keys = [.. indexes.Select(i => plan.Keys[i])], MaxReadBytes = long.MaxValue };
            var proven = await ProveTogetherAsync(part, new (Ballot, ProvenEntry?)[indexes.Length]);
            var got = await Task.WhenAll(part.Keys.Select((key, i) => GetAsync(key, proven?[i], deadline)));
            if (got.Contains(null)) return refusals.Unanswered;
            foreach (var (index, entry) in indexes.Zip(EntriesOf(got!)))
                found[index] = entry.IsTombstone ? entry : entry with { Value = empty }; // only its ids are needed
        }
        var unread = Entry.Unwritten(found.Values.First().Epoch, baseRevision: 1);
        Entry[] entries = [.. plan.Keys.Select((_, index) => found.GetValueOrDefault(index, unread))];
        var states = TransactionRules.States(entries);
        return (await earlierCommits.FindAsync(plan, stamp, entries, states, deadline)).Earlier;
    }

    /// <summary>
    /// Decides the transaction on the entries of one instant. They reveal an earlier attempt just as locked entries do.
    /// </summary>
    private async Task<Outcome?> DecideAsync(
        TransactionPlan plan, ChangeAttempt stamp, ProvenEntry[] read, KeyState[] states, Deadline deadline)
    {
        if (plan.MayWrite.Count > 0)
        {
            var entries = EntriesOf(read);
            if (plan.MoreKeys is not null)
                return await TryAsync(TransactionRules.Extended(plan, entries), stamp, deadline, states);
            if (await earlierCommits.FindAsync(plan, stamp, entries, states, deadline) is ({ } earlier, _))
                return earlier;
        }

        // A decision that writes counts only under locks: the keys may have changed since this instant.
        return (await plan.Decide(states, stamp.LastSentBy)).Updates.Count == 0 ? TransactionRules.Done : null;
    }

    private static Entry[] EntriesOf(ProvenEntry[] read) => Array.ConvertAll(read, EarlierAttempts.EntryOf);

    /// <summary>
    /// Whether two reads prove that no key changed between them. They must be close together, or an absent key could
    /// have been written, deleted and erased in between.
    /// </summary>
    /// <param name="elapsed">Milliseconds since the first get began.</param>
    internal static bool IsOneInstant(KeyState[] before, KeyState[] after, long elapsed, long grace) =>
        elapsed < grace / 2 && before.Zip(after).All(pair => pair.First.Version == pair.Second.Version);

    /// <summary>
    /// Reads all keys in one round. An entry of this replica is chosen if a majority has its ballot (rule R20).
    /// </summary>
    /// <param name="known">
    /// The rows that earlier rounds have read. An unchanged ballot means an unchanged entry, which is not read again.
    /// </param>
    /// <returns>The entries, with null for each that is not proven; null if the values are too large.</returns>
    private async Task<ProvenEntry?[]?> ProveTogetherAsync(
        TransactionPlan plan, (Ballot Accepted, ProvenEntry? Read)[] known, HeldValues? held = null)
    {
        var proven = new ProvenEntry?[plan.Keys.Count];
        // With its receipt key, the largest transaction has one key more than a request may name.
        if (proven.Length > Limits.PageKeys) return proven;
        var ask = new PeerRequest.Ballots(plan.Keys);
        var answers = await new NearestMajority<PeerReply.Ballots>(replicas, ask, ask, clock.Timing.Hedge).AskAsync();
        if (answers is not [(_, var own), ..]
            || answers.Any(one => one.Answer.Epoch != own.Epoch || one.Answer.Held.Count != proven.Length))
            return proven;
        var bytes = 0L;
        for (var i = 0; i < proven.Length; i++)
        {
            var accepted = own.Held[i].Accepted;
            var epoch = ClearEpochs.Of(plan.Keys[i], own.Epoch);
            if (!AllHold(answers, i, accepted)) continue;
            if (known[i].Accepted != accepted || known[i].Read?.Epoch != epoch)
            {
                known[i] = (accepted, ReadRow(plan.Keys[i], accepted, epoch));
                if (held?.TryHold(known[i].Read?.Entry?.Value) is false) return null;
            }
            proven[i] = known[i].Read;
            if ((bytes += proven[i]?.Entry?.Value?.Bytes.Length ?? 0) > plan.MaxValueBytes) return null;
        }
        return proven;
    }

    private static bool AllHold((NodeId, PeerReply.Ballots)[] answers, int index, Ballot accepted)
    {
        foreach (var (_, answer) in answers)
            if (answer.Held[index].Accepted != accepted)
                return false;
        return true;
    }

    /// <summary>Reads the entry that this node's replica accepted under a ballot.</summary>
    /// <returns>Null if this replica no longer has that ballot.</returns>
    private ProvenEntry? ReadRow(Key key, Ballot accepted, long epoch) =>
        accepted.IsNone ? new(null) { Epoch = epoch }
        : replica.TryReadRow(key, out var row) && row?.Holds(accepted, epoch) is true ? new(row.Entry?.WithoutPast())
        : null;

    /// <summary>Reads a key as a get does, but also returns the revision of a tombstone, and the clear epoch.</summary>
    /// <param name="read">The chosen entry, if it is proven already.</param>
    private async Task<ProvenEntry?> GetAsync(Key key, ProvenEntry? read, Deadline deadline, HeldValues? held = null)
    {
        for (; !clock.IsPast(deadline); read = null)
        {
            read ??= await ChosenAsync(key, deadline, held);
            if (read?.Entry is { Lock: not null } locked) read = await VisibleAsync(key, locked, deadline);
            if (read?.Entry is not { } entry) return read;
            if (!storeTime.IsDue(entry)) return entry.HasPast ? new(entry.WithoutPast()) : read;
            if (await operations.ResultOrExpireAsync(key, entry, deadline) is ReadResult.Unavailable) break;
        }
        return null;
    }

    private Task<ProvenEntry?> VisibleAsync(Key key, Entry locked, Deadline deadline) =>
        locks.VisibleAsync(key, locked, deadline, () => ChosenAsync(key, deadline));

    private async Task<ProvenEntry?> ChosenAsync(Key key, Deadline deadline, HeldValues? held = null)
    {
        var read = await quorumReader.ReadAsync(key, deadline, held: held);
        if (held is { IsRefused: true }) return null;
        return read ?? (await ownerClient.StepAsync(key, null, deadline)).Proven;
    }
}
