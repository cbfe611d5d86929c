using System.Globalization;
using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Transactions;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Transactions that wait for each other commit together (rules R112 to R114).</summary>
internal static class GroupScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        EachMemberHasItsOwnRevisionAndReceipt, AGroupHasNoIdTwice, AClearReusesNoRevisionOfAGroup, AMemberFailsAlone,
        ASlowMemberRunsAlone, AReaderWaitsForTheCommit, AnOverdueWriteIsNotSeen, ApplicationsHaveTheirOwnGroups,
        FullGroupsDoNotStarveAPut, ABackupHoldsAGroupWhole, ALargeRecordOutlastsItsNode, ASlowAttemptHasItsTime,
    }.ToDictionary(scenario => scenario.Method.Name);

    private static readonly Value Longest = new(new byte[Limits.ValueBytes], Value.Binary);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) =>
        Play(TransactionScript.Plan with { Seed = seed, TransactionClients = 1 }, All[name]);

    private static TransactionPlan On(this TransactionScript s, Func<KeyState, Task<KeyUpdate?>> decide) =>
        new([s.X], new HashSet<int> { 0 }, async (states, _) => await decide(states[0]) is { } update
            ? new([update], BitConverter.GetBytes(states[0].Revision + 1))
            : TransactionDecision.None)
        {
            Identity = new(s.World.NewId(), null, default) { Fingerprint = 7 },
        };

    private static TransactionPlan Writes(this TransactionScript s, Func<KeyState, KeyUpdate?> decide) =>
        s.On(state => Task.FromResult(decide(state)));

    private static TransactionPlan Increment(this TransactionScript s) => s.Writes(state => new(0, Attempt.ValueOf(
        int.Parse(TransactionHistory.TextOf(state.Value) ?? "0", CultureInfo.InvariantCulture) + 1)));

    /// <summary>Writes the longest value to X, and to further keys.</summary>
    private static TransactionPlan Large(this TransactionScript s, int count) => s.Writes(_ => null) with
    {
        Keys = [s.X, .. Enumerable.Range(1, count - 1).Select(i => Key.From($"large/{i}"))],
        MayWrite = Enumerable.Range(0, count).ToHashSet(),
        Decide = (states, _) => new(new TransactionDecision([.. states.Select((_, i) => new KeyUpdate(i, Longest))])),
    };

    /// <summary>Runs transactions that arrive at A while another transaction holds X.</summary>
    /// <returns>Their results; null for an exception.</returns>
    private static Outcome?[] Together(this TransactionScript s, params TransactionPlan[] plans)
    {
        s.Do(s.A, host => host.Services.RetryLogRounds.ReadAsync(host.Clock.Deadline));
        var ends = plans.Prepend(s.Writes(_ => null)).Select(plan => s.Begin(s.A, async host =>
        {
            try
            {
                return await host.Store.TransactAsync(plan, host.Arrive(), default);
            }
            catch (FormatException)
            {
                return null;
            }
        })).ToList();
        return [.. ends.Skip(1).Select(end => end())];
    }

    private static void EachMemberHasItsOwnRevisionAndReceipt(TransactionScript s)
    {
        var (before, plans) = (s.Put(s.X, 0), Enumerable.Range(0, 40).Select(_ => s.Increment()).ToArray());
        foreach (var result in s.Together(plans)) Expect(TransactionRules.Done, result, "a member");
        Expect("40", s.Get(s.X), "the sum");
        var repeats = s.Together([.. plans.Select(plan => plan with { Identity = plan.Identity.RetriedAfter(900) })]);
        foreach (var (i, repeat) in repeats.Index())
            Expect(new(BitConverter.GetBytes(before + i + 1), Value.Binary), (repeat as Outcome.Committed)?.Value,
                $"the receipt of member {i}");
        Expect(4, s.World.Witness.Accepted(s.X).DistinctBy(entry => entry.Revision).Count(), "a put and three groups");
    }

    /// <summary>A put and the next group wait for a release that fills its accept.</summary>
    private static void FullGroupsDoNotStarveAPut(TransactionScript s)
    {
        var (holder, next) = (s.Open(), s.Open(slot: 62));
        var locked = Lock(holder)();
        var changes = Enumerable.Range(1, Limits.BatchChanges)
            .Select(i => new AppliedChange(s.World.NewId(), locked.Revision + i, false, 0)).ToArray();
        var write = new LockedWrite(Attempt.ValueOf(1), 0, changes[^1]) { Before = [.. changes[..^1]] };
        s.BeginPut(s.X, 2);
        var waiting = Lock(next);
        s.Pass(50);
        s.Commit(holder, s.X, write);
        s.Release(holder, s.X, write);
        Expect(Attempt.ValueOf(2), waiting().Value, "what the next group finds");

        Func<Entry> Lock(SlotExecution one) => s.Begin(s.B, async host => (await host.Operations.OwnerClient.StepAsync(
            s.X, new LockStep.Take(new(one, s.World.EarliestClock) { Span = Limits.BatchChanges }),
            host.Clock.Deadline)).Entry!);
    }

    /// <summary>Three members have committed on X and Y, and only X is released.</summary>
    private static void ABackupHoldsAGroupWhole(TransactionScript s)
    {
        var (attempt, record) = (s.Open(), new Dictionary<Key, LockedWrite>());
        foreach (var key in new[] { s.X, s.Y })
        {
            s.Put(key, 0);
            var locked = s.Lock(attempt, key, span: 3);
            var changes = Enumerable.Range(1, 3)
                .Select(i => new AppliedChange(s.World.NewId(), locked.Revision + i, false, 0)).ToArray();
            record[key] = new(Attempt.ValueOf(3), 0, changes[^1]) { Before = [.. changes[..^1]] };
        }
        s.Commit(attempt, record);
        s.Release(attempt, s.X, record[s.X]);
        var (entries, end) =
            (SnapshotPage.Read)s.Do(s.A, host => host.Store.ReadSnapshotAsync("", null, 9, default).AsTask());
        Expect(2, entries.Decode().Count, "the keys in the backup");
        foreach (var entry in entries.Decode())
        {
            var last = record[entry.Key];
            Expect((last.Value, last.Change.Revision), (entry.Value, entry.Revision), $"{entry.Key} in the backup");
            Expect(true, end.HighestRevision >= entry.Revision, "the floor covers the group");
        }
    }

    /// <summary>Its node never releases a key, so the others must read the record.</summary>
    private static void ALargeRecordOutlastsItsNode(TransactionScript s)
    {
        var attempt = s.Open();
        var record = s.World.Keys
            .ToDictionary(key => key, key => s.WriteOf(s.Lock(attempt, key), 0) with { Value = Longest });
        Expect(true, s.Commit(attempt, record), "the commit");
        s.C.Process!.Pause(5000);
        foreach (var key in record.Keys) Expect(Longest, (s.Read(key) as ReadResult.Found)?.Value, "a locked key");
        s.Pass(4000);
        foreach (var entry in record.Keys.Select(s.Chosen))
            Expect((Longest, null), (entry.Value, entry.Lock), "a released key");
    }

    /// <summary>A large transaction takes long for its locks, and no operation waits for them (rule R100).</summary>
    private static void ASlowAttemptHasItsTime(TransactionScript s)
    {
        var attempt = s.Open();
        var locked = s.Lock(attempt, s.X);
        s.Pass(4 * Suspicion);
        Expect(true, s.Commit(attempt, s.X, s.WriteOf(locked, 1)), "the commit");
    }

    private static void AGroupHasNoIdTwice(TransactionScript s)
    {
        var plan = s.Increment();
        s.Together(plan, plan);
        Expect("1", s.Get(s.X), "the sum");
    }

    /// <summary>The store is cleared while the group holds its lock, so its writes are never released.</summary>
    private static void AClearReusesNoRevisionOfAGroup(TransactionScript s)
    {
        var before = s.Put(s.X, 0);
        var clears = s.On(async _ =>
        {
            await s.A.Host!.Store.ClearAsync(0, default);
            return null;
        });
        Expect(TransactionRules.Done, s.Together([.. "12345".Select(_ => s.Increment()), clears])[4], "the fifth");
        Expect(true, s.Put(s.X, 9) > before + 5, "the next revision is above the acknowledged ones");
    }

    /// <summary>One throws, one is too large, and two fit a record only one at a time.</summary>
    private static void AMemberFailsAlone(TransactionScript s)
    {
        var results = s.Together(
            Sized(1), s.Writes(_ => throw new FormatException()), s.Large(5), Sized(600_000),
            Sized(600_000) with { Keys = [s.Y, s.X] }, Sized(1));
        var kinds = string.Join(' ', results.Select(result => result?.GetType().Name ?? "-"));
        Expect("Committed - TooLong Committed Committed Committed", kinds, "the results");

        TransactionPlan Sized(int bytes) => s.Writes(_ => new(0, new(new byte[bytes], Value.Binary)));
    }

    /// <summary>It holds the locks for so long that every attempt with it is aborted.</summary>
    private static void ASlowMemberRunsAlone(TransactionScript s)
    {
        var slow = s.On(async _ =>
        {
            await s.A.Host!.Store.ChangeAsync(s.X, Change.Increment(s.World.NewId(), 0), default);
            return null;
        });
        Expect(TransactionRules.Done, s.Together(s.Increment(), slow)[0], "the member before it");
    }

    /// <summary>The first attempt is aborted, so the write that the reader saw in it never happened.</summary>
    private static void AReaderWaitsForTheCommit(TransactionScript s)
    {
        var (seen, attempts) = ((string?)null, 0);
        var reader = s.Writes(state => (seen = TransactionHistory.TextOf(state.Value)) is "" ? new(0, null) : null);
        var aborts = s.On(async _ =>
        {
            if (attempts++ == 0) await s.A.Host!.Store.ChangeAsync(s.X, Change.Increment(s.World.NewId(), 10), default);
            return null;
        });
        s.Together(s.Increment(), reader, aborts);
        Expect("11", seen, "what the reader saw");
    }

    private static void AnOverdueWriteIsNotSeen(TransactionScript s)
    {
        s.Together(s.Writes(_ => new(0, Attempt.ValueOf(7), new(1))), s.Increment());
        Expect("1", s.Get(s.X), "the sum");
    }

    private static void ApplicationsHaveTheirOwnGroups(TransactionScript s)
    {
        var (plain, other) = (s.Increment(), s.Increment() with { Keys = [Applications.Stored("shop", s.X)] });
        var group = new TransactionGroup(new(plain, new(plain.Identity), default));
        Expect(false, group.TryAdd(new(other, new(other.Identity), default)), "a key of an application joins");
        var ordinary = other with { Keys = [s.Y] };
        Expect(true, group.TryAdd(new(ordinary, new(other.Identity), default)), "an ordinary key joins");
    }
}
