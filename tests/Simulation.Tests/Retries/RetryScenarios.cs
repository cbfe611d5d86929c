using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;
using static OrleansKv.Simulation.Retries.RetriedCall;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Retries;

/// <summary>
/// Retries that meet delays, busy keys, clears and full disks, and changes that meet locks (rules R104 to R111). The
/// witness ends any story in which an id is applied twice.
/// </summary>
internal static class RetryScenarios
{
    /// <summary>With transactions, the witness does not take the ids of nodes for expiries.</summary>
    public static readonly ShellPlan Calm = TransactionScript.Plan with { TransactionClients = 1 };

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AFirstAttemptArrivesLast, ARetryArrivesLast, AFirstAttemptArrivesAfterAClear,
        AFirstAttemptArrivesAfterErasing, ARetryAfterAClearIsForgotten, ARetryOnABusyKeyHasAnOutcome,
        AQuietKeyProvesATransaction, AFullLogRefusesRetries, AFullDiskAnswersRetries, AReturnedValueStaysWithItsKey,
        FullDisksFinishWhatWasBegun, OneFullDiskTakesARelease, TransactionsDoNotStarveAPut, ASoleWriterStaysLocal,
        ASharedKeyStaysAtItsOwner, ANodeReadsTheSegmentsThatItMissed, ManyRetriesShareSmallWrites,
        TheNotesOfLevel4AreKept, AKeptIdIsFoundWhateverItsAge, AnIdIsFoundAsSoonAsItIsDropped,
        APauseCountsInTheAgeOfARetry,
    }.Concat(ClockStepScenarios.All).Concat(ReceiptScenarios.All).ToDictionary(scenario => scenario.Method.Name);

    private static RetriedCall[] Calls => [Increment("i"), Transfer("t"), Push("p"), Take("k")];

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(
        Calm with
        {
            Seed = seed,
            HasGrains = name is not (nameof(TransactionsDoNotStarveAPut) or nameof(ASoleWriterStaysLocal)
                or nameof(ASharedKeyStaysAtItsOwner)),
            Timing = name is nameof(AFirstAttemptArrivesAfterErasing)
                ? Calm.Timing with { Grace = 7000 + Calm.Timing.Operation }
                : Calm.Timing,
        },
        All[name]);

    public static string Send(this TransactionScript s, ShellNode node, RetriedCall call, long age = 0) =>
        s.Do(node, host => call.SendAsync(host, age));

    public static string Succeed(this TransactionScript s, ShellNode node, RetriedCall call, long age = 0) =>
        s.Send(node, call, age) is var answer && IsDone(answer)
            ? answer
            : throw new Violation(null, $"{call.Name} ends as {answer}");

    /// <summary>More changes than an entry keeps ids, none of which looks at the retry log.</summary>
    public static void DropIds(this TransactionScript s)
    {
        for (var i = 0; i <= Limits.AppliedChanges; i++) s.Transact(s.A, _ => Task.FromResult(new[] { i, i }))();
    }

    /// <summary>The owner of the counter gets a copy of the log, and then misses these retries.</summary>
    private static (ShellNode Owner, string[] Answers) RetryElsewhere(
        this TransactionScript s, params RetriedCall[] calls)
    {
        var owner = s.World.OwnerOf(Counter);
        s.Do(owner, host => host.Services.RetryLogRounds.ReadAsync(host.Clock.Deadline));
        owner.Process!.Pause(1500);
        s.Pass(1000);
        var answers = Array.ConvertAll(calls, call => s.Succeed(s.Other(owner), call, age: 900));
        s.Pass(1500);
        return (owner, answers);
    }

    private static ShellNode Other(this TransactionScript s, ShellNode node) => node == s.A ? s.B : s.A;

    public static void Fill(this TransactionScript s, params ShellNode[] nodes)
    {
        foreach (var node in nodes) node.Disk.Content.Room = DiskRoom.Full;
        s.Pass(250);
    }

    /// <returns>Ends the clients, which call without a pause.</returns>
    public static Action Load(ShellNode node, int clients, Func<ReplicaHost, Task> call)
    {
        var isOver = false;
        for (var i = 0; i < clients; i++) node.Process!.Run(() => _ = RunAsync());
        return () => isOver = true;

        async Task RunAsync()
        {
            while (!isOver) await call(node.Host!);
        }
    }

    private static void AFirstAttemptArrivesLast(TransactionScript s)
    {
        foreach (var call in Calls)
        {
            var (owner, answers) = s.RetryElsewhere(call);
            s.DropIds();
            Expect(answers[0], s.Send(owner, call), $"the first attempt of {call.Name}");
        }
        // Only the log keeps it out if its id is no longer kept, here because the key has dropped it slowly.
        foreach (var call in new[] { Increment("slow"), Transfer("slow") })
        {
            var (owner, _) = s.RetryElsewhere(call);
            s.Pass(21_000);
            s.DropIds();
            Expect(Forgotten, s.Send(owner, call), "a first attempt whose id is gone");
        }
    }

    /// <summary>The second of three attempts is delayed for so long that its age is wrong.</summary>
    private static void ARetryArrivesLast(TransactionScript s)
    {
        var first = s.Succeed(s.A, Increment("i"));
        Expect(first, s.Send(s.B, Increment("i"), age: 20), "the third attempt");
        s.DropIds();
        s.LoseDroppedIds();
        s.Pass(8000);
        Expect(Forgotten, s.Send(s.C, Increment("i"), age: 10), "the second attempt");
    }

    /// <summary>The node that gets them has not heard of the clear.</summary>
    private static void AFirstAttemptArrivesAfterAClear(TransactionScript s)
    {
        var (owner, _) = s.RetryElsewhere(Calls);
        foreach (var node in s.World.Nodes.Where(node => node != owner))
            s.Do(node, host => host.Replica.HandleCopyAsync(new Request.InstallEpoch(2), 1));
        foreach (var end in Array.ConvertAll(Calls, call => s.Begin(owner, host => call.SendAsync(host, 0))))
            Expect(Forgotten, end(), "a first attempt");
        Expect<(string?, long?)>((null, 0), (s.Get(Counter), s.Count(Queue)), "the cleared keys");
    }

    private static void AFirstAttemptArrivesAfterErasing(TransactionScript s)
    {
        var (owner, _) = s.RetryElsewhere(Increment("i"));
        s.Do(s.Other(owner), host =>
            host.Operations.Keys.ChangeAsync(Counter, Change.Delete(s.World.NewId()), host.Clock.Deadline));
        s.Until("the key is erased", () => s.World.Nodes.All(node => node.Disk.Content.Read(Counter) is null));
        Expect(Forgotten, s.Send(owner, Increment("i")), "the first attempt");
    }

    private static void ARetryAfterAClearIsForgotten(TransactionScript s)
    {
        foreach (var call in Calls) s.Succeed(s.A, call);
        s.Clear();
        s.Succeed(s.A, Push("later"));
        foreach (var call in Calls) Expect(Forgotten, s.Send(s.B, call, age: 500), $"the retry of {call.Name}");
        Expect<(string?, long?)>((null, 1), (s.Get(Counter), s.Count(Queue)), "the keys");
        s.Clear();
        s.Pass(8000);
        s.Succeed(s.B, Increment("lost after the clear"), age: 500);
    }

    /// <summary>Every accept drops all ids. Some first attempts were applied, some lost, and some overlap.</summary>
    private static void ARetryOnABusyKeyHasAnOutcome(TransactionScript s)
    {
        var first = Array.ConvertAll(Calls, call => s.Succeed(s.A, call));
        s.DropIds();
        s.Pass(50);
        // Then the owner has to ask its peers, and the key moves on meanwhile.
        s.World.OwnerOf(Counter).Crash();
        s.Start(s.World.OwnerOf(Counter));
        var end = Load(s.World.OwnerOf(Counter), 48, host =>
            host.Store.ChangeAsync(Counter, Change.Increment(s.World.NewId(), 1), default).AsTask());
        foreach (var (call, answer) in Calls.Zip(first)) Expect(answer, s.Send(s.B, call, age: 3000), call.Name);
        s.Succeed(s.B, Transfer("lost"), age: 3000);
        // Only some lags let one retry be applied, and its id dropped, while the other one asks the replicas.
        for (var lag = 0; lag < 48; lag++)
        {
            var one = s.Begin(s.B, host => Increment($"{lag}").SendAsync(host, 4000));
            s.Pass(lag % 24);
            var other = s.Succeed(s.C, Increment($"{lag}"), age: 4000);
            Expect(other, one(), "two overlapping retries");
        }
        end();
    }

    private static void AQuietKeyProvesATransaction(TransactionScript s)
    {
        KeyOperation count = new(Counter, Change.Increment(default, 1));
        KeyOperation put = new(Key.From("order/7"), Change.Set(default, Value.FromText("7")));
        var delete = Of("delete", new([], [count, new(Key.From("absent"), new(default, null, default))], []));
        var otherwise = Of("else", new([new(Counter, Condition.Absent)], [put], [count]));
        s.Succeed(s.A, delete);
        s.Succeed(s.A, otherwise);
        s.DropIds();
        s.LoseDroppedIds();
        Expect(Forgotten, s.Send(s.B, delete, age: 3000), "a key that is not always written");
        Expect(Forgotten, s.Send(s.B, otherwise, age: 3000), "a key of the other list");
        s.Succeed(s.B, Of("lost", new([], [count, put], [])), age: 3000);
    }

    private static void AFullLogRefusesRetries(TransactionScript s)
    {
        var first = Array.ConvertAll(Calls, call => s.Succeed(s.A, call));
        s.FillLog();
        foreach (var (call, answer) in Calls.Zip(first)) Expect(answer, s.Send(s.B, call, age: 500), call.Name);
        foreach (var lost in new[] { Increment("1"), Transfer("2"), Push("3"), Take("4") })
            Expect(Refused, s.Send(s.B, lost, age: 500), "a retry without a note");
        Expect(4, s.World.Nodes.Sum(node => node.Host!.Services.RetryLog.Refused), "the refusals that were counted");
        Expect(ProblemCodes.ManyRetries, s.B.Host!.Status.ProblemCode, "the problem in the status");
        s.Succeed(s.B, Increment("no retry"));
        // The first push starts alone, and the others share a transaction.
        var ends = "0123".Select(name => s.Begin(s.B, host => Push($"p{name}").SendAsync(host, name == '2' ? 500 : 0)));
        Expect("done done refused done", string.Join(' ', ends.ToList().Select(end => end().Split(' ')[0])), "pushes");
    }

    /// <summary>Gives every node a full copy of the log: writing it would take too long.</summary>
    private static void FillLog(this TransactionScript s)
    {
        var (now, full) = (s.World.EarliestClock, RetryLog.Empty);
        var many = Enumerable.Range(1, RetryLog.Capacity).Select(n => new RetryNote((ulong)n, n, (uint)(now / 1000)));
        foreach (var notes in many.Chunk(50_000))
            full = full.After(RetryLogPage.Of(full.Head.Successor(notes, 1, now), full.Version.Revision + 1), now, now);
        foreach (var node in s.World.Nodes) node.Host!.Services.RetryLog.Keep(full, 0);
    }

    /// <summary>Retries are noted in segments that one node misses, and the dropped ids are lost.</summary>
    private static void ANodeReadsTheSegmentsThatItMissed(TransactionScript s)
    {
        var owner = s.World.OwnerOf(Counter);
        s.Succeed(owner, Increment("seen"), age: 10);
        owner.Crash();
        s.Pass(600);
        s.Succeed(s.Other(owner), Increment("missed"), age: 10);
        for (var i = 0; i < 3 * RetryLogPage.HeadNotes; i++) s.Succeed(s.Other(owner), Increment($"{i}"), age: 10);
        s.LoseDroppedIds();
        Expect(Forgotten, s.Send(owner, Increment("missed")), "the first attempt");
    }

    /// <summary>All nodes note retries together, in fewer writes than retries, and each write stays small.</summary>
    private static void ManyRetriesShareSmallWrites(TransactionScript s)
    {
        const int each = 150;
        var ends = s.World.Nodes.SelectMany(node => Enumerable.Range(0, 10).Select(client => s.Begin(node, async host =>
        {
            for (var i = 0; i < each / 10; i++)
                if (await Increment($"{node.Id}{client}-{i}").SendAsync(host, 10) is var answer && !IsDone(answer))
                    return answer;
            return "done";
        }))).ToList();
        foreach (var end in ends) Expect("done", end(), "a retry");
        Expect($"{3 * each}", s.Get(Counter), "the counter");
        var heads = s.World.Witness.Accepted(RetryLogPage.Key).ToList();
        Expect(true, heads.Max(head => head.Value?.Bytes.Length) < 3000, "every head is short");
        Expect(1, heads.Max(head => head.Revision) / each + 1, "the writes of the head, in 150s");
        foreach (var node in s.World.Nodes)
            Expect(3 * each, s.Do(node, host => host.Services.RetryLogRounds.ReadAsync(host.Clock.Deadline))!
                .CountAt(s.World.EarliestClock), $"the notes at {node.Id}");
    }

    /// <summary>The notes in the one value of feature level 4 still count when the log has segments.</summary>
    private static void TheNotesOfLevel4AreKept(TransactionScript s)
    {
        var retry = new Idempotency("old").Identify(Counter, Change.Increment(default, 1));
        var now = s.World.EarliestClock;
        var note = RetryLogPage.EncodeForAppend([RetryNote.Of(retry with { FirstSentAfter = new(2) }, now)]);
        byte[] bytes = [1, 0, .. note.Bytes.Span]; // the first clear epoch, which has no time
        var old = new Value(bytes, Value.Binary);
        s.Do(s.A, host => host.Operations.Keys.ChangeAsync(
            RetryLogPage.Key, Change.Set(s.World.NewId(), old), host.Clock.Deadline));
        s.Succeed(s.B, Increment("new"), age: 10);
        var log = s.Do(s.C, host => host.Services.RetryLogRounds.ReadAsync(host.Clock.Deadline))!;
        Expect((true, 2L), (log.Head.IsSegmented, log.FirstSentAfter(retry).Milliseconds), "the old note");
    }

    /// <summary>A retry has no age, or took much longer than it says, and the entry has dropped its id.</summary>
    private static void AKeptIdIsFoundWhateverItsAge(TransactionScript s)
    {
        foreach (var age in new[] { 0, 10 })
        {
            RetriedCall[] calls = [Increment($"i{age}"), Transfer($"t{age}")];
            var first = Array.ConvertAll(calls, call => s.Succeed(s.A, call));
            s.DropIds();
            s.Pass(8000);
            foreach (var (call, answer) in calls.Zip(first)) Expect(answer, s.Send(s.B, call, age), call.Name);
        }
    }

    /// <summary>A request is sent again behind the changes that push its id out.</summary>
    private static void AnIdIsFoundAsSoonAsItIsDropped(TransactionScript s)
    {
        var owner = s.World.OwnerOf(Counter);
        for (var others = 10; others < 40; others++)
        {
            var call = Increment($"{others}");
            var first = s.Succeed(owner, call);
            var again = s.Do(owner, host =>
            {
                for (var i = 0; i < others; i++)
                    _ = host.Store.ChangeAsync(Counter, Change.Increment(s.World.NewId(), 1), default).AsTask();
                return call.SendAsync(host, age: 0);
            });
            Expect(first, again, $"the request behind {others} others");
        }
    }

    /// <summary>The retry is 4 s on the network, and then waits for 3.6 s in a node that is paused.</summary>
    private static void APauseCountsInTheAgeOfARetry(TransactionScript s)
    {
        s.Succeed(s.A, Increment("i"));
        var sent = s.World.Now;
        s.DropIds();
        s.LoseDroppedIds();
        var age = s.World.Now - sent;
        s.Pass(4000);
        s.B.Process!.Pause(3600);
        s.Pass(3600 + Suspicion); // until it has its peers again, it refuses every change
        Expect(Forgotten, s.Send(s.B, Increment("i"), age), "the retry");
    }

    public static void LoseDroppedIds(this TransactionScript s)
    {
        foreach (var node in s.World.Nodes.Where(node => node.Process is not null)) node.Crash();
        s.Start([.. s.World.Nodes]);
    }

    private static void AFullDiskAnswersRetries(TransactionScript s)
    {
        s.Succeed(s.A, Push("more"));
        var first = Array.ConvertAll(Calls, call => s.Succeed(s.A, call));
        s.Fill(s.A, s.B, s.C);
        foreach (var age in new[] { 0, 500 })
        {
            // They share the transaction of the push.
            var others = "12".Select(name => s.Begin(s.B, host => Push($"{name}").SendAsync(host, age))).ToList();
            var ends = Array.ConvertAll(Calls, call => s.Begin(s.B, host => call.SendAsync(host, age)));
            foreach (var (end, answer) in ends.Zip(first)) Expect(answer, end(), "a retry");
            foreach (var end in others) Expect(Full, end(), "another push");
            foreach (var call in new[] { Increment("3"), Transfer("4") }) Expect(Full, s.Send(s.B, call, age), "new");
        }
        Expect(null, s.A.Disk.Content.Read(RetryLogPage.Key)?.Entry?.Value, "the notes on full disks");
    }

    private static void AReturnedValueStaysWithItsKey(TransactionScript s)
    {
        Key[] tickets = [Key.From("one"), Key.From("two")];
        foreach (var key in tickets) s.Succeed(s.A, Of("put", key, Change.Set(default, Value.FromText($"<{key}>"))));
        var getDel = new Change(default, null, default) { Kind = ChangeKind.GetAndDelete };
        KeyOperation count = new(Counter, Change.Increment(default, 1));
        var call = Of("t", new([], [count, new(tickets[0], getDel), new(tickets[1], getDel)], []));
        var first = s.Succeed(s.A, call);
        Expect(first, s.Send(s.B, call, age: 100), "the retry");
        foreach (var key in tickets.Append(Counter))
            foreach (var ticket in tickets)
                Expect(key == ticket, Keeps(s.Chosen(key), $"<{ticket}>"), $"{key} keeps the value of {ticket}");

        static bool Keeps(Entry entry, string text) =>
            entry.Applied.Any(change => change.Value?.Bytes.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);
    }

    /// <summary>A committed transaction; and a put that only the last disk with room has stored.</summary>
    private static void FullDisksFinishWhatWasBegun(TransactionScript s)
    {
        s.Committed(s.X, 1);
        s.Fill(s.B, s.C);
        var put = Batch.Apply(Entry.Unwritten(1, 0), [new(Change.Set(s.World.NewId(), Attempt.ValueOf(2)), 0)]).Entry;
        s.Do(s.A, host => host.Replica.HandleCopyAsync(new Request.Accept(s.Y, 1, new(1000, s.C.Id, 1, 1), put), 1));
        s.Until("the key is released", () => s.World.Nodes.All(node => node.Disk.Shows(s.X).Item2?.Value is not null));
        s.C.Crash();
        Expect("2", s.Get(s.Y), "the unfinished put");
        Expect(Full, s.Send(s.A, Increment("i")), "a new value");
    }

    private static void OneFullDiskTakesARelease(TransactionScript s)
    {
        var (attempt, _, write) = s.Committed(s.X, 1);
        s.Fill(s.C);
        s.Release(attempt, s.X, write);
        s.Until("the lock is gone", () => s.C.Disk.Shows(s.X).Item2 is { Lock: null });
        s.Put(s.Y, 2);
        s.Succeed(s.A, Transfer("t"));
        s.Pass(500);
        Expect(null, s.C.Disk.Shows(s.Y).Item2, "a new value on the full disk");
    }

    private static void TransactionsDoNotStarveAPut(TransactionScript s)
    {
        s.Put(s.X, 0);
        var sent = 0;
        var ends = s.World.Nodes.Select(node => Load(node, 4, host =>
            Of($"{s.World.NewId()}", new([new(s.X, Condition.Exists)], [new(Key.From($"{++sent % 50}"),
                Change.Increment(default, 1))], [])).SendAsync(host, 0))).ToList();
        for (var i = 0; i < 12; i++)
        {
            var start = s.World.Now;
            s.Succeed(s.World.Nodes[i % 3], Increment($"{i}"));
            Expect(true, s.World.Now - start < 200, $"a change after {s.World.Now - start} ms is in time");
        }
        ends.ForEach(end => end());
    }

    private static void ASharedKeyStaysAtItsOwner(TransactionScript s)
    {
        var ends = s.World.Nodes.Select(node => Load(node, 4, host =>
            Increment($"{s.World.NewId()}").SendAsync(host, 0))).ToList();
        s.Pass(500);
        var before = s.A.Disk.Content.Read(Counter)!.Accepted;
        s.Pass(500);
        Expect(before.Term, s.A.Disk.Content.Read(Counter)!.Accepted.Term, "the term");
        ends.ForEach(end => end());
    }

    /// <summary>A key's only writer stays local, even after it has shared the key for a while.</summary>
    private static void ASoleWriterStaysLocal(TransactionScript s)
    {
        var owner = s.World.OwnerOf(Counter);
        var guests = s.World.Nodes.Where(node => node != owner).ToArray();
        foreach (var writers in new[] { guests[..1], guests, guests[1..] })
        {
            for (var i = 0; i < 8; i++)
            {
                s.Succeed(writers[i % writers.Length], Increment($"{s.World.NewId()}"));
                s.Pass(20);
            }
            var proposer = writers is [var sole] ? sole : owner;
            Expect(proposer.Id, owner.Disk.Content.Read(Counter)!.Accepted.Node, "the proposer");
        }
    }
}
