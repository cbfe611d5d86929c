using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Transactions;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>For each rule of transactions, the shortest story in which a wrong reading does damage.</summary>
internal static class TransactionScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        ComparedKeysAreLocked, ALockKeepsTheRevision, AnOverdueValueIsNotLocked, AClearSplitsNoLocks,
        AnAbortedAttemptCommitsNothing, AFailedComparisonIsProven, AnUnknownCommitIsSettled, ALateLockWritesNothing,
        AReleaseEndsOnlyItsLock, ASlotKeepsItsRecord, ANewProcessAdoptsItsSlots, AChangeWaitsForALock,
        OneAcceptReleasesAndServes, AGetSeesThroughALock, AGetReadsAgain, AGetReadsTheSlotAtAMajority,
        ALockedValueExpiresThroughConsensus, ALockedTombstoneIsAValue, ALockedRowCountsOneRevisionMore,
        ALockDoesNotStay, KeysAreReadTwice, EqualReadsProveAnInstant, ARepeatIsAppliedOnce, AWaiterIsHandedBack,
        AnOutdatedTransactionOnlyReads, AnUnknownOpeningIsRepeated,
    }.Concat(FloorScenarios.All).ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    /// <remarks>A watch runs only in the assembly of the controls, which also try the right code.</remarks>
    public static string? CheckTheme(int seed, string name) => Play(
        TransactionScript.Plan with { Seed = seed },
        name == nameof(ASnapshotHasACommittedWrite) ? ASnapshotHasACommittedWrite : All[name]);

    /// <summary>Starts a transaction, and runs the world until it holds its locks and is about to decide.</summary>
    /// <returns>Lets it continue, and returns what its last decision saw.</returns>
    private static Func<string> Hold(TransactionScript s, int[] writes, int mayWrite = 2)
    {
        var (gate, seen, process) = (new TaskCompletionSource(), (string?)null, s.C.Process!);
        var end = s.Transact(s.C, async values =>
        {
            seen = values;
            await gate.Task;
            return writes;
        }, mayWrite);
        s.Until("it holds its locks", () => seen is not null);
        return () =>
        {
            process.Run(gate.SetResult);
            Expect(TransactionRules.Done, end(), "the held transaction");
            return seen!;
        };
    }

    private static Outcome Write(TransactionScript s, ShellNode node, int value, Change? identity = null) =>
        s.Transact(node, _ => Task.FromResult(new[] { value, value }), 2, identity)();

    private static void ComparedKeysAreLocked(TransactionScript s)
    {
        var finish = Hold(s, [1], mayWrite: 1);
        s.Put(s.Y, 2);
        Expect<string?>(null, s.Get(s.X), "X before the transaction");
        Expect(" 2", finish(), "what a transaction after the put saw");
    }

    private static void ALockKeepsTheRevision(TransactionScript s) =>
        Expect(s.Put(s.X, 1), s.Lock(s.Open(), s.X).Revision, "the revision under a lock");

    private static void AnOverdueValueIsNotLocked(TransactionScript s)
    {
        var attempt = s.Open();
        s.Put(s.X, 1, ttl: 1);
        s.Pass(25);
        Expect(true, s.Lock(attempt, s.X).IsExpiry, "it has expired");
    }

    private static void AClearSplitsNoLocks(TransactionScript s)
    {
        s.Put(s.X, 1);
        var (other, seen) = (s.Open(), "");
        s.Lock(other, s.Y);
        var end = s.Transact(s.A, values => Task.FromResult((seen = values) is "" ? [] : new[] { 7, 7 }));
        s.Pass(50);
        s.Clear();
        Expect(TransactionRules.Done, end(), "the transaction");
        Expect((" ", "7", "7"), (seen, s.Get(s.X), s.Get(s.Y)), "what it saw and wrote");
    }

    private static void AnAbortedAttemptCommitsNothing(TransactionScript s)
    {
        var finish = Hold(s, [1, 1]);
        s.Put(s.X, 2);
        Expect(("2 ", "1", "1"), (finish(), s.Get(s.X), s.Get(s.Y)), "what it saw and wrote");
    }

    /// <summary>Its locks are taken away while it decides, so what it has seen proves nothing.</summary>
    private static void AFailedComparisonIsProven(TransactionScript s)
    {
        var finish = Hold(s, []);
        s.Put(s.X, 2);
        Expect("2 ", finish(), "what an attempt that was not aborted saw");
    }

    /// <summary>The commit reaches its own replica alone, and the others are back just after its deadline.</summary>
    private static void AnUnknownCommitIsSettled(TransactionScript s)
    {
        var lease =
            s.Do(s.C, host => host.Operations.Transactions.Slots.TakeAsync(host.Clock.Deadline).AsTask())!;
        var write = s.WriteOf(s.Lock(lease.Execution, s.X), 1);
        var record = LockCodec.WriteRecord(new Dictionary<Key, LockedWrite> { [s.X] = write })!;
        s.A.Process!.Pause(60);
        s.B.Process!.Pause(60);
        var (_, hasWon) = s.Do(s.C, host =>
            host.Operations.Transactions.Slots.DecideAsync(lease.Execution, record, new(host.Clock.Now + 30)));
        s.Pass(100);
        Expect(s.Get(s.X) == "1", hasWon, "the commit has won");
    }

    private static void ALateLockWritesNothing(TransactionScript s)
    {
        var (attempt, _, write) = s.Committed(s.X, 1);
        s.Release(attempt, s.X, write);
        s.Put(s.X, 2);
        s.Lock(attempt, s.X);
        Expect("2", s.Get(s.X), "under the late lock");
        s.Release(attempt, s.X, write);
        Expect("2", s.Get(s.X), "after its release");
    }

    private static void AReleaseEndsOnlyItsLock(TransactionScript s)
    {
        var (earlier, later) = (s.Open(), s.Open());
        s.Lock(later, s.X);
        s.Release(earlier, s.X, null);
        Expect(later, s.Chosen(s.X).Lock?.Execution, "the lock");
    }

    /// <summary>The owner of X does not run while the release is sent, and the next transaction needs a slot.</summary>
    private static void ASlotKeepsItsRecord(TransactionScript s)
    {
        var key = s.World.OwnerOf(s.X) != s.C ? s.X : s.Y;
        var finish = Hold(s, [1, 1]);
        s.World.OwnerOf(key).Process!.Pause(Suspicion / 2);
        finish();
        var next =
            s.Do(s.C, host => host.Operations.Transactions.Slots.TakeAsync(host.Clock.Deadline).AsTask())!;
        s.Do(s.C, host =>
            host.Operations.Transactions.Slots.DecideAsync(next.Execution, SlotState.Empty,
                host.Clock.Deadline));
        var read = s.Do(s.C, host => host.Store.GetAsync(key, Consistency.Linearizable, default).AsTask());
        Expect(true, read is ReadResult.Found, "the acknowledged write is there");
    }

    /// <summary>An earlier process of C has left a record in slot 0, and a commit on its way to slot 1.</summary>
    private static void ANewProcessAdoptsItsSlots(TransactionScript s)
    {
        s.Committed(s.X, 1, slot: 0);
        var open = s.Open(1);
        var late = s.WriteOf(s.Lock(open, s.Y), 2);
        for (var i = 0; i < 2; i++)
            s.Do(s.C, host => host.Operations.Transactions.Slots.TakeAsync(host.Clock.Deadline).AsTask());
        Expect(("1", false), (s.Get(s.X), s.Commit(open, s.Y, late)), "X, and whether the late commit wins");
    }

    private static void AnUnknownOpeningIsRepeated(TransactionScript s)
    {
        var lease = s.Do(s.C, host =>
            new SlotPool(
                host.Replicas, host.Clock, host.Ids, host.Services.Locks, host.Operations.OwnerClient,
                new LosesFirstChange(host.Proposers))
                .TakeAsync(host.Clock.Deadline).AsTask());
        Expect(true, lease is not null, "the slot is open");
        var write = s.WriteOf(s.Lock(lease!.Execution, s.X), 1);
        Expect((true, "1"), (s.Commit(lease.Execution, s.X, write), s.Get(s.X)), "whether its commit wins, and X");
    }

    private static void AChangeWaitsForALock(TransactionScript s)
    {
        var attempt = s.Open();
        var write = s.WriteOf(s.Lock(attempt, s.X), 1);
        var put = s.BeginPut(s.X, 2);
        s.Pass(Suspicion / 2);
        Expect(true, s.Commit(attempt, s.X, write), "the commit of a young attempt");
        Expect(write.Change.Revision + 1, (put() as Outcome.Committed)?.Revision, "the revision of the put");
        var stalled = s.Open();
        write = s.WriteOf(s.Lock(stalled, s.X), 3);
        var since = s.World.Now;
        s.Put(s.X, 4);
        Expect(true, s.World.Now - since < Suspicion + 100, "the wait ends after the suspicion time");
        Expect(false, s.Commit(stalled, s.X, write), "the commit of an attempt that lost its lock");
    }

    private static void OneAcceptReleasesAndServes(TransactionScript s)
    {
        var (attempt, young, old) = (s.Open(), s.Open(61), s.Open(62));
        var locked = s.Lock(attempt, s.X);
        foreach (var waiter in new KeyLock[] { new(young, s.World.LatestClock + 1), new(old, s.World.LatestClock) })
        {
            s.Begin(s.A, host =>
                host.Operations.OwnerClient.StepAsync(s.X, new LockStep.Take(waiter), host.Clock.Deadline));
            s.Pass(10); // so the younger one arrives first
        }
        s.BeginPut(s.X, 2);
        s.Pass(20);
        var before = s.A.Disk.Content.Read(s.X)!.Accepted;
        s.Release(attempt, s.X, null);
        s.Pass(10);
        var (row, expected) = (s.A.Disk.Content.Read(s.X)!, (before.Next(), locked.Revision + 1, (SlotExecution?)old));
        Expect(expected, (row.Accepted, row.Entry!.Revision, row.Entry.Lock?.Execution), "the next accept");
    }

    /// <summary>
    /// It waits at a former owner, while the present one passes the lock from one attempt to the next.
    /// </summary>
    private static void AWaiterIsHandedBack(TransactionScript s)
    {
        var (holder, next, stray) = (s.Open(), s.Open(61), s.Open(62));
        var owner = Rendezvous.Owner(s.X.Text, [.. s.World.Nodes.Select(node => node.Id)]);
        s.Lock(holder, s.X);
        var waiting = s.Begin(s.World.Nodes.First(node => node.Id != owner), host =>
            host.Operations.Keys.StepAsync(s.X, TakeFor(stray), host.Clock.Deadline));
        s.Pass(10);
        s.Begin(s.A, host => host.Operations.OwnerClient.StepAsync(s.X, TakeFor(next), host.Clock.Deadline));
        s.Pass(10);
        s.Release(holder, s.X, null);
        s.Open();
        Expect(true, waiting().Result is Outcome.ConditionFailed, "it is to ask again");

        LockStep TakeFor(SlotExecution attempt) => new LockStep.Take(new(attempt, s.World.LatestClock));
    }

    /// <summary>X has a value and Y has none when a transaction commits, and its node does not release them.</summary>
    private static void ASnapshotHasACommittedWrite(TransactionScript s)
    {
        s.Put(s.X, 1);
        s.Committed(s.X, 2);
        s.Committed(s.Y, 3, slot: 62);
        var shown = s.Do(s.A, async host =>
        {
            var values = new SortedSet<string?>(StringComparer.Ordinal);
            var watch = (WatchOpening.Opened)await host.Watches.WatchAsync(new("", Snapshot: true), default);
            await foreach (var change in watch.Events)
                if (change.Kind == WatchKind.Synced) break;
                else if (change.Kind == WatchKind.Put) values.Add(TransactionHistory.TextOf(change.Value));
            return string.Join(' ', values);
        });
        Expect("2 3", shown, "the snapshot");
    }

    private static void AGetSeesThroughALock(TransactionScript s)
    {
        s.Put(s.X, 1);
        var attempt = s.Open();
        var write = s.WriteOf(s.Lock(attempt, s.X), 2);
        Expect("1", s.Get(s.X), "under an open lock");
        s.Commit(attempt, s.X, write);
        Expect("2", s.Get(s.X), "under a committed lock");
    }

    /// <summary>
    /// The reader stalls after it has found the lock, until the write is released and the slot reused.
    /// </summary>
    private static void AGetReadsAgain(TransactionScript s)
    {
        var (attempt, locked, write) = s.Committed(s.X, 1);
        s.Release(attempt, s.X, write);
        s.Open();
        var shown = s.Do(s.A, host => host.Services.Locks.VisibleAsync(s.X, locked, host.Clock.Deadline,
            () => host.Operations.Keys.TryReadEntryAsync(s.X)));
        Expect("1", TransactionHistory.TextOf(shown?.Entry?.Value), "what it shows");
    }

    private static void AGetReadsTheSlotAtAMajority(TransactionScript s)
    {
        var attempt = s.Open();
        var write = s.WriteOf(s.Lock(attempt, s.X), 1);
        s.Pass(20);
        s.A.Crash();
        s.Commit(attempt, s.X, write);
        s.A.Start();
        s.Until("A serves", () => s.A.Host!.IsReady);
        Expect("1", s.Get(s.X), "at the node that missed the commit");
    }

    /// <summary>A transaction has locked the value while it lived, and may still replace it.</summary>
    private static void ALockedValueExpiresThroughConsensus(TransactionScript s)
    {
        var attempt = s.Open();
        s.Put(s.X, 1, ttl: 60);
        var write = s.WriteOf(s.Lock(attempt, s.X), 2);
        s.Pass(100);
        Expect((null, false), (s.Get(s.X), s.Commit(attempt, s.X, write)), "X, and whether the commit wins afterwards");
    }

    private static void ALockedTombstoneIsAValue(TransactionScript s)
    {
        s.Put(s.Y, 1);
        s.Committed(s.X, 1);
        s.Committed(s.Y, null, slot: 62);
        s.Pass(10);
        Expect((1L, 0L), (s.Count(s.X), s.Count(s.Y)), "the counts of a created and of a deleted key");
        var (disk, row) = (s.A.Disk.Content, s.A.Disk.Content.Read(s.X)!);
        var erased = Acceptor.On(disk.State, row, new Request.Erase(s.X, disk.State.Epoch, row.Accepted));
        Expect(row, erased.Row, "the row after an erase");
    }

    private static void ALockedRowCountsOneRevisionMore(TransactionScript s)
    {
        s.Put(s.X, 1);
        var acknowledged = s.Committed(s.X, 2).Write.Change.Revision;
        s.Pass(10);
        var (state, row) = (s.A.Disk.Content.State with { Epoch = 9 }, s.A.Disk.Content.Read(s.X)!);
        var promise =
            (Reply.Promise)Acceptor.On(state, row, new Request.Prepare(s.X, 9, new(1 << 20, s.A.Id, 1, 0))).Reply;
        Expect(acknowledged, promise.Revision, "the promise after a clear");
        Expect(acknowledged, Acceptor.Erase(state, row, row.Accepted).State.Floor.Revision, "the floor after an erase");
        s.Clear();
        Expect(true, s.Put(s.X, 3) > acknowledged, "the revision after a sweep is a new one");
    }

    /// <summary>No client asks for the keys, and the nodes have restarted since they stored the locks.</summary>
    private static void ALockDoesNotStay(TransactionScript s)
    {
        s.Committed(s.X, 1);
        s.Lock(s.Open(62), s.Y);
        foreach (var node in s.World.Nodes) node.Crash();
        s.Start([.. s.World.Nodes]);
        s.Until("the locks are gone", () => s.World.Nodes.All(node =>
            (node.Disk.Content.Read(s.X)?.Entry, node.Disk.Content.Read(s.Y)?.Entry)
                is ({ Lock: null, Value: not null }, { Lock: null })));
    }

    /// <summary>The get of Y waits for its expiry. Meanwhile X is written, and then Y is seen to be gone.</summary>
    private static void KeysAreReadTwice(TransactionScript s)
    {
        var (attempt, seen) = (s.Open(), "");
        s.Put(s.Y, 1, ttl: 60);
        var write = s.WriteOf(s.Lock(attempt, s.Y), 3);
        s.Pass(100);
        var end = s.Transact(s.A, values => Task.FromResult((seen = values) is "" ? [] : Array.Empty<int>()), 0);
        s.Pass(20);
        s.Put(s.X, 2);
        s.Commit(attempt, s.Y, write);
        Expect((TransactionRules.Done, "2 3"), (end(), seen), "the read");
    }

    /// <summary>The guess may be wrong; and a repeat seems outdated because of its own first request.</summary>
    private static void AnOutdatedTransactionOnlyReads(TransactionScript s)
    {
        var identity = new Change(s.World.NewId(), null, default) { Fingerprint = 7 };
        s.Put(s.X, 1);
        s.Put(s.Y, 1);
        Expect(TransactionRules.Done, Outdated([2, 2], identity), "a wrong guess");
        Expect("2", s.Get(s.X), "what it wrote");
        Expect(true, Outdated([], identity) is Outcome.Committed { Value: not null }, "a repeat is recognized");
        s.Pass(50);
        var before = s.A.Disk.Content.Read(s.X)!.Accepted;
        Expect(TransactionRules.Done, Outdated([], null), "a right guess");
        Expect(before, s.A.Disk.Content.Read(s.X)!.Accepted, "the last accept");

        Outcome Outdated(int[] writes, Change? id) => s.Transact(s.A, _ => Task.FromResult(writes), 2, id, true)();
    }

    /// <summary>Between two gets that find no value, the key may have had one.</summary>
    private static void EqualReadsProveAnInstant(TransactionScript s)
    {
        var never = TransactionRules.StateOf(null, 1);
        s.Put(s.X, 1);
        s.Put(s.X, null);
        var deleted = TransactionRules.StateOf(s.Chosen(s.X), 1);
        Expect(true, InstantRead.IsOneInstant([never], [TransactionRules.StateOf(s.Chosen(s.Y), 1)], 1, 100), "blank");
        Expect(false, InstantRead.IsOneInstant([never], [deleted], 1, 100), "written and deleted");
        Expect(false, InstantRead.IsOneInstant([never], [TransactionRules.StateOf(null, 2)], 1, 100), "cleared");
        Expect(false, InstantRead.IsOneInstant([never], [never], 50, 100), "perhaps erased");
    }

    /// <summary>The first request is committed and not released when its repeat arrives at another node.</summary>
    private static void ARepeatIsAppliedOnce(TransactionScript s)
    {
        var (attempt, first) = (s.Open(), new Change(s.World.NewId(), null, default) { Fingerprint = 7 });
        var locked = s.Lock(attempt, s.X);
        var change = new AppliedChange(first.Id, locked.Revision + 1, true, 7, SentBy: s.World.LatestClock)
        {
            ReturnedValue = true,
            Value = Attempt.ValueOf(9),
        };
        s.Commit(attempt, s.X, new(Attempt.ValueOf(1), 0, change));
        Expect(change.Value, (Write(s, s.A, 2, first) as Outcome.Committed)?.Value, "the receipt");
        Expect<Outcome>(new Outcome.IdempotencyMismatch(), Write(s, s.A, 2, first with { Fingerprint = 8 }),
            "another");
        for (var i = 0; i < Limits.AppliedChanges; i++) s.Put(s.X, 10 + i);
        var late = Write(s, s.B, 2, first.RetriedAfter(500));
        Expect(change.Value, (late as Outcome.Committed)?.Value, "the receipt of a late repeat");
    }

    /// <summary>As after a lost accept below a higher floor: only the identity is chosen.</summary>
    private sealed class LosesFirstChange(IProposer real) : IProposer
    {
        private int _calls;

        public async Task<Proposed> ProposeAsync(Key key, KeyCommand? command, Deadline deadline) => _calls++ == 0
            ? new(new Outcome.Unknown("It was lost."), (await real.ProposeAsync(key, null, deadline)).Entry)
            : await real.ProposeAsync(key, command, deadline);
    }
}
