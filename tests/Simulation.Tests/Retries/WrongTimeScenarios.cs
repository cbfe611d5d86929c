using OrleansKv.Consensus;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Retries.RetriedCall;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Retries;

/// <summary>
/// Steps of the time that a node misses, and the times that wrong clocks leave behind (rules R47 and R148 to R152). The
/// witness ends any story in which an id is applied twice.
/// </summary>
internal static class WrongTimeScenarios
{
    private const long Minute = 60_000;
    private const long Hour = 60 * Minute;
    private const long Year = 365 * 24 * Hour;

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AllNodesAreDownDuringAStep, ARestartKeepsAStep, ARestartIsNoStep, ANodeIsCutOffDuringAStep,
        TheTimeStepsWhileARetryWaits, IdsAndClearsFollowTheirNotes, NotesOutliveAStepForward, FutureIdsHeal,
        AFutureClearHeals, NothingHealsWhileAClockIsAhead, AHistoryRecovers, AWatchOfHistoriesResyncs,
        AStartingNodeWaitsForTheThirdClock, LeasesAndLocksEndAfterAStepBack, AnUnseenClockMayBeAhead,
        AFrozenClockDoesNotCountForADeadNode, AFastClockDoesNotCountForADeadNode, ADeadNodeOutvotesAClockThatIsSet,
        ASlewedNodeServesRetries, AFreezeCountsAsAStep, AStartingNodeWaitsForASlowClock, AProxyResendsAFirstAttempt,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <summary>Pings and catch-up are rare, because minutes pass.</summary>
    private static readonly ShellPlan Quiet = RetryScenarios.Calm with
    {
        AllClocksAreWrong = true,
        Timing = RetryScenarios.Calm.Timing with { Ping = 200, Suspicion = 2000, CatchUp = 2000 },
    };

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name)
    {
        // There, a pong must show the step before the retry stops waiting for its lock.
        var timing = name is nameof(TheTimeStepsWhileARetryWaits) ? Quiet.Timing with { IdlePing = 200 } : Quiet.Timing;
        return Play(Quiet with { Seed = seed, Timing = timing }, All[name]);
    }

    public static void AwaitHealing(this TransactionScript s) => s.Pass(RetryNote.Window + 15_000);

    private static void AllNodesAreDownDuringAStep(TransactionScript s)
    {
        s.Succeed(s.A, Increment("i"));
        s.Succeed(s.A, Transfer("t"));
        s.DropIds(2);
        s.Restart(() => s.StepTo(Minute));
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 5000), "the retry");
        Expect(Forgotten, s.Send(s.B, Transfer("t"), age: 5000), "the retry of a transaction");
    }

    private static void ARestartKeepsAStep(TransactionScript s)
    {
        s.Succeed(s.A, Increment("i"));
        s.Succeed(s.A, Increment("j")); // if one id too many is dropped, it is still from before the step
        s.StepTo(Minute);
        s.DropIds(1);
        s.Pass(3000);
        s.Restart(() => { });
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 8000), "the retry");
    }

    private static void ARestartIsNoStep(TransactionScript s)
    {
        s.Succeed(s.A, Increment("old"));
        s.DropIds(1);
        s.Restart(() => s.Pass(Minute));
        s.Succeed(s.B, Increment("lost in a restart"), age: 1000);

        s.Pass(15_000);
        s.Restart(() => s.B.BootedAt = s.World.Now);
        s.Succeed(s.B, Increment("lost in a reboot"), age: 1000);
    }

    /// <summary>The retry reaches B just before B hears of the step, which the others saw long ago.</summary>
    private static void ANodeIsCutOffDuringAStep(TransactionScript s)
    {
        s.World.Cut(s.B.Id, s.A.Id);
        s.World.Cut(s.B.Id, s.C.Id);
        s.Pass(4000);
        s.StepTo(-20_000);
        var sent = s.World.Now;
        s.Succeed(s.A, Increment("i"));
        s.Pass(21_000);
        for (var i = 0; i < Limits.AppliedChanges; i++) s.Put(Counter, i);
        s.World.Heal();
        string answer;
        while ((answer = s.Send(s.B, Increment("i"), age: s.World.Now - sent)) is Refused or Unknown) s.Pass(1);
        Expect(Forgotten, answer, "the retry");
    }

    private static void TheTimeStepsWhileARetryWaits(TransactionScript s)
    {
        s.DropIdsLongAgo();
        var holder = s.Open();
        s.Lock(holder, Counter);
        var retry = s.Begin(s.A, host => Increment("i").SendAsync(host, 100));
        s.Pass(100);
        s.StepTo(-Minute);
        s.Release(holder, Counter, null);
        Expect(Forgotten, retry(), "the retry");
    }

    private static void IdsAndClearsFollowTheirNotes(TransactionScript s)
    {
        var change = Change.Increment(s.World.NewId(), 1).RetriedAfter(100);
        var transaction = new Change(s.World.NewId(), null, default)
        {
            RepeatAge = TimeSpan.FromMilliseconds(
            100),
            Fingerprint = 1
        };
        s.Note(change, transaction);
        var date = s.ReadLog().LatestDate;
        s.StepTo(-Hour);
        s.Do(s.A, host => host.Store.ChangeAsync(Counter, change, default).AsTask());
        s.Transact(s.A, _ => Task.FromResult(new[] { 1, 1 }), identity: transaction)();
        s.Pass(100);
        Expect(date, s.Chosen(Counter).Find(change.Id)?.SentBy, "the time of the change");
        Expect(date, s.Chosen(Counter).Find(transaction.Id)?.SentBy, "the time of the transaction");
        s.Clear();
        Expect(date, s.ReadLog().Version.ClearedBy.Milliseconds, "the time of the clear");
    }

    /// <summary>The note has moved to a segment, which the nodes must read again after their restart.</summary>
    private static void NotesOutliveAStepForward(TransactionScript s)
    {
        s.Succeed(s.A, Increment("i"), age: 100);
        for (var i = 0; i <= RetryLogPage.HeadNotes; i++) s.Succeed(s.A, Increment($"{i}"), age: 100);
        s.StepTo(Hour);
        s.Pass(5000);
        s.Restart(() => { });
        Expect(Forgotten, s.Send(s.B, Increment("i")), "the first attempt");
        s.AwaitHealing();
        s.Until("the notes expire", () => s.World.Nodes.All(node => node.Host!.Services.RetryLog.Count == 0));
    }

    private static void FutureIdsHeal(TransactionScript s)
    {
        s.WriteNextYear();
        s.Restart(() => s.StepTo(0));
        s.Pass(Minute);
        Expect(Forgotten, s.Send(s.B, Increment("early"), age: 100), "a retry before the wait has passed");
        Expect(true, s.Chosen(Counter).SinceTime > s.World.LatestClock, "the key keeps its time until then");
        s.AwaitHealing();
        s.Succeed(s.B, Increment("i"), age: 100);
        s.Succeed(s.B, Transfer("t"), age: 100);
        Expect(true, s.Chosen(Debit).SinceTime < s.World.EarliestClock, "a lock heals its key");

        s.DropIds((int)s.Chosen(Counter).Revision);
        s.Restart(() => { });
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 5000), "a retry that was applied");
        s.Pass(10_000);
        s.Succeed(s.B, Increment("lost"), age: 100);
    }

    private static void AFutureClearHeals(TransactionScript s)
    {
        s.StepTo(Year);
        s.Clear();
        s.ReadLog();
        s.StepTo(0);
        s.Pass(15_000);
        s.Send(s.B, Increment("early"), age: 100);
        Expect(true, s.ReadLog().Version.ClearedBy.Milliseconds > s.World.LatestClock, "the clear keeps its time");
        s.AwaitHealing();
        s.Succeed(s.B, Increment("lost"), age: 100);
    }

    private static void NothingHealsWhileAClockIsAhead(TransactionScript s)
    {
        s.WriteNextYear();
        s.A.SetClock(0);
        s.B.SetClock(0);
        s.AwaitHealing();
        s.Put(Counter, 1);
        Expect(true, s.Chosen(Counter).SinceTime > s.World.LatestClock, "the key keeps its time");
    }

    /// <summary>For all that a proposer knows, the silent node has made those changes just now.</summary>
    private static void AnUnseenClockMayBeAhead(TransactionScript s)
    {
        s.WriteNextYear();
        s.Restart(() => s.StepTo(0)); // the replicas lose the dropped ids
        s.C.Crash();
        s.AwaitHealing();
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 3000), "the retry that heals the key");
        s.Pass(15_000);
        s.Succeed(s.B, Increment("later"), age: 100);
    }

    private static void AHistoryRecovers(TransactionScript s)
    {
        s.StepTo(Year);
        s.Keep("", 10, age: 10_000);
        s.PutAll(s.X, 1, 2);
        s.StepTo(0);
        s.Put(s.X, 3);
        s.AwaitHealing();
        s.Put(s.X, 4);
        var ahead = s.HistoryOf(s.X).Revisions.Select(one => IsAhead(one.Time));
        Expect("False True True True", string.Join(' ', ahead), "the times that lie ahead");
        s.Until("the earlier values are trimmed", () => s.A.Host!.Replica.ReadLocal(s.X) is { HasPast: false });

        s.Keep("", 10, age: 10_000);
        var policies = s.Do(s.A, host => host.Store.Histories.ReadPoliciesAsync(default))!;
        Expect(false, IsAhead(policies.Policies[0].Since), "the time of the policy lies ahead");

        bool IsAhead(DateTimeOffset? time) => time?.ToUnixTimeMilliseconds() > s.World.LatestClock;
    }

    private static void AWatchOfHistoriesResyncs(TransactionScript s)
    {
        s.Keep("", 10);
        var query = new WatchQuery("") { History = true };
        List<WatchEvent> running = [];
        List<WatchEvent> resumed = [];
        new WatchStream(s.World, running.Add).Open(s.B, query);
        s.Until("the watch is ready", () => running.Count > 0);
        s.StepTo(-Hour);
        new WatchStream(s.World, resumed.Add).Open(s.C, query with { Token = running[0].Token });
        s.Put(s.Y, 1);
        s.Pass(3000);
        s.PutAll(s.X, 1, 2, 3);
        s.Pass(1000);
        foreach (var events in new[] { running, resumed })
        {
            Expect(1, events.Count(one => one.Kind == WatchKind.Resync), "the resyncs");
            Expect(3, events.Count(one => one.Key == s.X), "the revisions after the resync");
        }
    }

    private static void AStartingNodeWaitsForTheThirdClock(TransactionScript s)
    {
        var lease = StartAheadWithoutB();
        s.Pass(100);
        s.World.Heal();
        lease();
        Expect(true, s.Chosen(s.X).ExpiresAt <= s.World.LatestClock + Minute, "the lease ends in time");
        Expect(true, StartAheadWithoutB()() is Outcome.NotApplied, "a change is refused while B may only be slow");
        s.Pass(5000);
        Expect(true, s.Lease(s.C) is Outcome.Committed, "a change is served without the third clock");

        s.World.Heal();
        s.B.Crash();
        s.C.Crash();
        s.C.Start();
        s.Until("C is ready", () => s.C.Host!.IsReady);
        Expect(true, s.Lease(s.C) is Outcome.Committed, "the first change is served if B refuses connections");

        Func<Outcome> StartAheadWithoutB()
        {
            s.C.Crash();
            s.C.SetClock(Year);
            s.World.Cut(s.B.Id, s.C.Id);
            s.C.Start();
            s.Until("C knows two clocks", () => s.C.Host is { IsReady: true, StoreTime.Median.IsKnown: true });
            var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1)).Lasting(30_000);
            return s.Begin(s.C, host => host.Operations.Keys.ChangeAsync(s.X, put, host.Clock.Deadline));
        }
    }

    /// <summary>B is up, but busy: C gets no pong from it for two operation timeouts.</summary>
    private static void AStartingNodeWaitsForASlowClock(TransactionScript s)
    {
        s.C.Crash();
        s.C.SetClock(Year);
        s.World.WithoutPongs = s.B;
        s.Start(s.C);
        s.World.Loop.After(2 * Quiet.Timing.Operation, () => s.World.WithoutPongs = null);
        var isServed = Enumerable.Range(0, 4).Any(_ => s.Lease(s.C) is Outcome.Committed);
        Expect(true, isServed, "the lease is served");
        Expect(true, s.Chosen(s.X).ExpiresAt <= s.World.LatestClock + Minute, "the lease ends in time");
    }

    private static void AFrozenClockDoesNotCountForADeadNode(TransactionScript s)
    {
        s.C.Crash();
        s.A.Freeze(Minute);
        s.Pass(Minute + 5000);
        s.Lease(s.A);
        Expect(true, s.Chosen(s.X).ExpiresAt > s.World.LatestClock + 25_000, "the lease has its time");
    }

    private static void AFastClockDoesNotCountForADeadNode(TransactionScript s)
    {
        s.C.Crash();
        s.Lease(s.B);
        s.Slew(s.A, 29_000);
        Expect("1", s.Get(s.X), "the lease, a second before its end");
    }

    private static void ADeadNodeOutvotesAClockThatIsSet(TransactionScript s)
    {
        s.Pass(2000);
        s.C.Crash();
        s.A.SetClock(Year);
        s.Pass(5000);
        s.Lease(s.A);
        Expect(true, s.Chosen(s.X).ExpiresAt <= s.World.LatestClock + Minute, "the lease ends in time");
    }

    private static void ASlewedNodeServesRetries(TransactionScript s)
    {
        s.DropIdsLongAgo();
        while (s.B.Host!.Services.Steps.Last is null) s.Slew(s.B, 1000);
        s.Succeed(s.B, Increment("lost"), age: 1000);
    }

    /// <summary>A retry has waited in a socket of the frozen machine, so its age is a minute too low.</summary>
    private static void AFreezeCountsAsAStep(TransactionScript s)
    {
        s.Pass(10_000); // B has readings from before the retry's age
        s.Succeed(s.A, Increment("i"));
        s.Pass(21_000);
        s.DropIds(1);
        s.B.Freeze(Minute);
        s.Pass(Minute + 2000);
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 22_000), "the retry that has waited");
        s.Pass(10_000);
        s.Succeed(s.B, Increment("lost"), age: 100);
    }

    /// <summary>The client knows only of the proxy's second copy, which a node has just answered with a 504.</summary>
    private static void AProxyResendsAFirstAttempt(TransactionScript s)
    {
        var first = Change.Increment(s.World.NewId(), 1);
        var sent = s.World.Now;
        Send(first);
        s.Pass(21_000);
        s.DropIds(1);
        var retry = first.RetriedAfter(s.World.Now - sent) with { FirstReceived = new(s.World.EarliestClock) };
        s.Pass(3000); // in the network
        Expect(true, Send(retry) is Outcome.Unknown { IsForgotten: true }, "the retry is forgotten");

        Outcome Send(Change change) => s.Do(s.A, host => host.Store.ChangeAsync(Counter, change, default).AsTask());
    }

    private static void LeasesAndLocksEndAfterAStepBack(TransactionScript s)
    {
        s.Lock(s.Open(), s.Y);
        s.Pass(50); // every replica stores the lock before the step
        s.StepTo(-Hour);
        Key[] leases = [.. Enumerable.Range(0, 12).Select(i => Key.From($"lease/{i}"))];
        foreach (var key in leases) s.Put(key, 1, ttl: 1000);
        s.C.Crash();
        var replica = s.A.Host!.Replica;
        s.Until("the leases expire", () => leases.All(key => replica.Store.Read(key)?.Entry is { IsExpiry: true }));
        s.Until("the lock is ended", () => replica.ReadLocal(s.Y)?.Lock is null);
    }

    /// <summary>Has the node itself propose a value of X that lives for 30 seconds.</summary>
    private static Outcome Lease(this TransactionScript s, ShellNode node)
    {
        var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1)).Lasting(30_000);
        return s.Do(node, host => host.Operations.Keys.ChangeAsync(s.X, put, host.Clock.Deadline));
    }

    /// <summary>Lets time pass while the clocks of one machine run 8% fast.</summary>
    private static void Slew(this TransactionScript s, ShellNode node, long duration)
    {
        for (var passed = 0; passed < duration; passed += 100)
        {
            node.Slew(8);
            s.Pass(100);
        }
    }

    /// <summary>Sets all clocks, and waits for the next pings.</summary>
    private static void StepTo(this TransactionScript s, long error)
    {
        s.SetClocks(error);
        s.Pass(1000);
    }

    /// <summary>Leaves both keys with kept and dropped ids of next year, and the clocks there.</summary>
    private static void WriteNextYear(this TransactionScript s)
    {
        s.StepTo(Year);
        s.Succeed(s.A, Increment("ahead"));
        s.DropIds(4);
        s.Pass(100);
    }

    private static void Restart(this TransactionScript s, Action meanwhile)
    {
        s.Pass(100);
        foreach (var node in s.World.Nodes) node.Crash();
        meanwhile();
        s.Start([.. s.World.Nodes]);
    }

    private static void Note(this TransactionScript s, params Change[] retries) => s.Do(s.A, async host =>
    {
        await host.Store.NoteRetriesAsync(retries, host.Arrive(), default);
        return true;
    });

    private static RetryLog ReadLog(this TransactionScript s) =>
        s.Do(s.A, host => host.Services.RetryLogRounds.ReadAsync(host.Clock.Deadline))!;
}
