using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication;
using OrleansKv.Replication.Operations;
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
        AFirstAttemptArrivesLast, ARepeatArrivesLast, AFirstAttemptArrivesAfterAClear,
        AFirstAttemptArrivesAfterErasing, ARepeatAfterAClearIsForgotten, ARepeatOnABusyKeyHasAnOutcome,
        AQuietKeyProvesATransaction, AFullLogRefusesRepeats, AFullDiskAnswersRepeats, AReturnedValueStaysWithItsKey,
        FullDisksFinishWhatWasBegun, OneFullDiskTakesARelease, TransactionsDoNotStarveAPut, ASoleWriterStaysLocal,
        ASharedKeyStaysAtItsOwner,
    }.ToDictionary(scenario => scenario.Method.Name);

    private static RetriedCall[] Calls => [Increment("i"), Transfer("t"), Push("p"), Take("k")];

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(
        Calm with
        {
            Seed = seed,
            HasGrains = name is not (nameof(TransactionsDoNotStarveAPut) or nameof(ASoleWriterStaysLocal)
                or nameof(ASharedKeyStaysAtItsOwner)),
            Timing = name is nameof(AFirstAttemptArrivesAfterErasing) ? Calm.Timing with { Grace = 7000 } : Calm.Timing,
        },
        All[name]);

    private static string Send(this TransactionScript s, ShellNode node, RetriedCall call, long age = 0) =>
        s.Do(node, host => call.SendAsync(host, age));

    private static string Succeed(this TransactionScript s, ShellNode node, RetriedCall call, long age = 0) =>
        s.Send(node, call, age) is var answer && IsDone(answer)
            ? answer
            : throw new Violation(null, $"{call.Name} ends as {answer}");

    /// <summary>More changes than an entry keeps ids, none of which looks at the repeat log.</summary>
    private static void DropIds(this TransactionScript s)
    {
        for (var i = 0; i <= Limits.AppliedChanges; i++) s.Transact(s.A, _ => Task.FromResult(new[] { i, i }))();
    }

    /// <summary>The owner of the counter gets a copy of the log, and then misses these repeats.</summary>
    private static (ShellNode Owner, string[] Answers) RepeatElsewhere(
        this TransactionScript s, params RetriedCall[] calls)
    {
        var owner = s.World.OwnerOf(Counter);
        s.Do(owner, host => host.Cluster.ReadRetryLogAsync(host.Cluster.Clock.Deadline));
        owner.Process!.Pause(1500);
        s.Pass(1000);
        var answers = Array.ConvertAll(calls, call => s.Succeed(s.Other(owner), call, age: 900));
        s.Pass(1500);
        return (owner, answers);
    }

    private static ShellNode Other(this TransactionScript s, ShellNode node) => node == s.A ? s.B : s.A;

    private static void Fill(this TransactionScript s, params ShellNode[] nodes)
    {
        foreach (var node in nodes) node.Disk.Content.Room = DiskRoom.Full;
        s.Pass(250);
    }

    /// <returns>Ends the clients, which call without a pause.</returns>
    private static Action Load(ShellNode node, int clients, Func<ReplicaHost, Task> call)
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
            var (owner, answers) = s.RepeatElsewhere(call);
            s.DropIds();
            Expect(answers[0], s.Send(owner, call), $"the first attempt of {call.Name}");
        }
    }

    /// <summary>The second of three attempts is delayed for so long that its age is wrong.</summary>
    private static void ARepeatArrivesLast(TransactionScript s)
    {
        var first = s.Succeed(s.A, Increment("i"));
        Expect(first, s.Send(s.B, Increment("i"), age: 20), "the third attempt");
        s.DropIds();
        s.Pass(8000);
        Expect(first, s.Send(s.C, Increment("i"), age: 10), "the second attempt");
    }

    /// <summary>The node that gets them has not heard of the clear.</summary>
    private static void AFirstAttemptArrivesAfterAClear(TransactionScript s)
    {
        var (owner, _) = s.RepeatElsewhere(Calls);
        foreach (var node in s.World.Nodes.Where(node => node != owner))
            s.Do(node, host => host.Replica.HandleAsync(new Request.InstallEpoch(2), 1));
        foreach (var end in Array.ConvertAll(Calls, call => s.Begin(owner, host => call.SendAsync(host, 0))))
            Expect(Forgotten, end(), "a first attempt");
        Expect<(string?, long?)>((null, 0), (s.Get(Counter), s.Count(Queue)), "the cleared keys");
    }

    private static void AFirstAttemptArrivesAfterErasing(TransactionScript s)
    {
        var (owner, _) = s.RepeatElsewhere(Increment("i"));
        s.Do(s.Other(owner), host =>
            host.Operations.Quorum.ChangeAsync(Counter, Change.Delete(s.World.NewId()), host.Cluster.Clock.Deadline));
        s.Until("the key is erased", () => s.World.Nodes.All(node => node.Disk.Content.Read(Counter) is null));
        Expect(Forgotten, s.Send(owner, Increment("i")), "the first attempt");
    }

    private static void ARepeatAfterAClearIsForgotten(TransactionScript s)
    {
        foreach (var call in Calls) s.Succeed(s.A, call);
        s.Clear();
        s.Succeed(s.A, Push("later"));
        foreach (var call in Calls) Expect(Forgotten, s.Send(s.B, call, age: 500), $"the repeat of {call.Name}");
        Expect<(string?, long?)>((null, 1), (s.Get(Counter), s.Count(Queue)), "the keys");
        s.Clear();
        s.Pass(8000);
        s.Succeed(s.B, Increment("lost after the clear"), age: 500);
    }

    /// <summary>Every accept drops all ids. Some first attempts were applied, some lost, and some overlap.</summary>
    private static void ARepeatOnABusyKeyHasAnOutcome(TransactionScript s)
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
        for (var lag = 0; lag < 12; lag++)
        {
            var one = s.Begin(s.B, host => Increment($"{lag}").SendAsync(host, 4000));
            s.Pass(3 * lag);
            var other = s.Succeed(s.C, Increment($"{lag}"), age: 4000);
            Expect(other, one(), "two overlapping repeats");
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
        foreach (var node in s.World.Nodes) node.Crash(); // and with them the dropped ids
        s.Start([.. s.World.Nodes]);
        Expect(Forgotten, s.Send(s.B, delete, age: 3000), "a key that is not always written");
        Expect(Forgotten, s.Send(s.B, otherwise, age: 3000), "a key of the other list");
        s.Succeed(s.B, Of("lost", new([], [count, put], [])), age: 3000);
    }

    private static void AFullLogRefusesRepeats(TransactionScript s)
    {
        var first = Array.ConvertAll(Calls, call => s.Succeed(s.A, call));
        var many = Enumerable.Range(0, RetryLog.Capacity)
            .Select(_ => s.World.NewPut() with { FirstSentAfter = new(s.World.EarliestClock) }).ToArray();
        s.Do(s.A, host => host.Cluster.GetRetryLogAsync(many, [], host.Cluster.Clock.Deadline).AsTask());
        foreach (var (call, answer) in Calls.Zip(first)) Expect(answer, s.Send(s.B, call, age: 500), call.Name);
        foreach (var lost in new[] { Increment("1"), Transfer("2"), Push("3"), Take("4") })
            Expect(Refused, s.Send(s.B, lost, age: 500), "a repeat without a note");
        s.Succeed(s.B, Increment("no repeat"));
    }

    private static void AFullDiskAnswersRepeats(TransactionScript s)
    {
        s.Succeed(s.A, Push("more"));
        var first = Array.ConvertAll(Calls, call => s.Succeed(s.A, call));
        s.Fill(s.A, s.B, s.C);
        foreach (var age in new[] { 0, 500 })
        {
            // They share the transaction of the push.
            var others = "12".Select(name => s.Begin(s.B, host => Push($"{name}").SendAsync(host, age))).ToList();
            var ends = Array.ConvertAll(Calls, call => s.Begin(s.B, host => call.SendAsync(host, age)));
            foreach (var (end, answer) in ends.Zip(first)) Expect(answer, end(), "a repeat");
            foreach (var end in others) Expect(Full, end(), "another push");
            foreach (var call in new[] { Increment("3"), Transfer("4") }) Expect(Full, s.Send(s.B, call, age), "new");
        }
    }

    private static void AReturnedValueStaysWithItsKey(TransactionScript s)
    {
        Key[] tickets = [Key.From("one"), Key.From("two")];
        foreach (var key in tickets) s.Succeed(s.A, Of("put", key, Change.Set(default, Value.FromText($"<{key}>"))));
        var getDel = new Change(default, null, default) { Kind = ChangeKind.GetAndDelete };
        KeyOperation count = new(Counter, Change.Increment(default, 1));
        var call = Of("t", new([], [count, new(tickets[0], getDel), new(tickets[1], getDel)], []));
        var first = s.Succeed(s.A, call);
        Expect(first, s.Send(s.B, call, age: 100), "the repeat");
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
        s.Do(s.A, host => host.Replica.HandleAsync(new Request.Accept(s.Y, 1, new(1000, s.C.Id, 1, 1), put), 1));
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
        var ends = s.World.Nodes.Select(node => Load(node, 4, host =>
            Of($"{s.World.NewId()}", new([new(s.X, Condition.Exists)], [new(Key.From($"{s.World.Stamp() % 50}"),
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
