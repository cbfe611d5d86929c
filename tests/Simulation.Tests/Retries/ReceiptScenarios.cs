using OrleansKv.Engine;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Retries.RetriedCall;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Retries;

/// <summary>Repeats that state no age, and late attempts of commands (rules R180 to R183).</summary>
internal static class ReceiptScenarios
{
    public static readonly Action<TransactionScript>[] All =
    [
        AReceiptOutlivesTheIdsOfItsKey, ARejectionIsRepeated, BothKindsOfAttemptFindEachOther,
        ARepeatResolvesAForgottenRetry, RepeatsOnABusyKeySurviveCrashes, AFullDiskTakesADeleteOnce,
        AllAttemptsOfAClearEndOneEpoch, ALateAttemptLeavesALaterPolicyAlone,
    ];

    private static void ForgetIds(this TransactionScript s)
    {
        s.DropIds();
        s.LoseDroppedIds();
    }

    private static void AReceiptOutlivesTheIdsOfItsKey(TransactionScript s)
    {
        RetriedCall[] calls = [Increment("i").WithReceipt(), Transfer("t").WithReceipt()];
        var first = Array.ConvertAll(calls, call => s.Succeed(s.A, call));
        s.ForgetIds();
        foreach (var age in new[] { 0, 3000 })
            foreach (var (call, answer) in calls.Zip(first))
                Expect(answer, s.Send(s.B, call, age), $"the repeat of {call.Name}");
    }

    private static void ARejectionIsRepeated(TransactionScript s)
    {
        var delete = Of("d", Counter, Change.Delete(default)).WithReceipt();
        Expect(Refused, s.Send(s.A, delete), "the delete of an absent key");
        s.Succeed(s.A, Increment("i"));
        Expect(Refused, s.Send(s.B, delete), "its repeat");
        Expect("1", s.Get(Counter), "the key");
    }

    private static void BothKindsOfAttemptFindEachOther(TransactionScript s)
    {
        foreach (var kind in new Func<string, RetriedCall>[] { Increment, Transfer })
        {
            var (cheap, plain) = (kind($"cheap {s.World.Now}"), kind($"plain {s.World.Now}"));
            var (one, other) = (s.Succeed(s.A, cheap), s.Succeed(s.A, plain.WithReceipt()));
            for (var round = 0; round < 2; round++, s.DropIds())
            {
                Expect(one, s.Send(s.B, cheap.WithReceipt()), "a repeat of an attempt without a receipt");
                Expect(other, s.Send(s.B, plain), "a repeat without a receipt");
            }
            s.LoseDroppedIds();
            Expect(other, s.Send(s.B, plain, age: 3000), "a retry that its key has forgotten");
            Expect(Forgotten, s.Send(s.B, cheap.WithReceipt(), age: 3000), "a retry of which no trace is left");
        }
    }

    /// <summary>The first attempt is lost, so only the absence of its receipt shows that it was not applied.</summary>
    private static void ARepeatResolvesAForgottenRetry(TransactionScript s)
    {
        s.Succeed(s.A, Increment("before"));
        var transaction = Of("t", new([], [new(Counter, Change.Increment(default, 1))], []));
        foreach (var call in new[] { Increment("i").WithReceipt(), transaction.WithReceipt() })
        {
            s.ForgetIds();
            Expect(Forgotten, s.Send(s.B, call, age: 3000), $"the retry of {call.Name}");
            Expect(s.Succeed(s.B, call), s.Send(s.C, call), $"the repeat of {call.Name}");
        }
    }

    /// <summary>Two attempts overlap, and all nodes crash at some point of them. The witness counts the ids.</summary>
    private static void RepeatsOnABusyKeySurviveCrashes(TransactionScript s)
    {
        for (var lag = 0; lag < 40; lag += 5)
        {
            var call = Increment($"{lag}").WithReceipt();
            var answers = new List<string>();
            foreach (var node in new[] { s.A, s.B })
                RetryScenarios.Load(node, 8, host =>
                    host.Store.ChangeAsync(Counter, Change.Increment(s.World.NewId(), 1), default).AsTask());
            foreach (var node in new[] { s.B, s.C })
                s.Begin(node, async host =>
                {
                    answers.Add(await call.SendAsync(host, 0));
                    return true;
                });
            s.Pass(lag);
            s.LoseDroppedIds();
            s.DropIds();
            var last = s.Succeed(s.A, call);
            foreach (var answer in answers.Where(IsDone)) Expect(answer, last, $"the repeat after {lag} ms");
        }
    }

    private static void AFullDiskTakesADeleteOnce(TransactionScript s)
    {
        var increment = Increment("i").WithReceipt();
        var delete = Of("d", Counter, Change.Delete(default)).WithReceipt();
        var first = s.Succeed(s.A, increment);
        s.Fill(s.A, s.B, s.C);
        Expect(first, s.Send(s.B, increment), "a repeat");
        Expect(Full, s.Send(s.B, Increment("new").WithReceipt()), "a new value");
        Expect(s.Succeed(s.A, delete), s.Send(s.B, delete), "the repeat of a delete");
        foreach (var node in s.World.Nodes) node.Disk.Content.Room = default;
        s.Pass(250);
        s.ForgetIds();
        var later = s.Get(Counter);
        s.Succeed(s.B, delete);
        Expect(later, s.Get(Counter), "the later value");
    }

    /// <summary>The first attempt clears the store, but its node fails before it can store the answer.</summary>
    private static void AllAttemptsOfAClearEndOneEpoch(TransactionScript s)
    {
        var id = s.World.NewId();
        s.Attempt(s.A, id, (engine, caller) => engine.ClearAsync(caller, 0, default));
        s.Succeed(s.A, Increment("i"));
        Expect(true, IsDone(s.Attempt(s.B, id, (engine, caller) => engine.ClearAsync(caller, 0, default))), "success");
        Expect("1", s.Get(Counter), "the later write");
    }

    private static void ALateAttemptLeavesALaterPolicyAlone(TransactionScript s)
    {
        var id = s.World.NewId();
        s.Attempt(s.A, id, Keep(2));
        s.Attempt(s.A, s.World.NewId(), Keep(9));
        Expect(Forgotten, s.Attempt(s.B, id, Keep(2)), "the late attempt");
        Expect(9, s.Do(s.C, host => host.Store.Histories.ReadPoliciesAsync(default))!.Policies[0].Count, "the policy");

        static Func<StoreEngine, Caller, ValueTask<Result<Outcome>>> Keep(int count) =>
            (engine, caller) => engine.SetPolicyAsync(caller, new("config/", count), default);
    }

    /// <summary>Runs one attempt of a command, without storing its answer.</summary>
    private static string Attempt(
        this TransactionScript s, ShellNode node, OperationId id,
        Func<StoreEngine, Caller, ValueTask<Result<Outcome>>> command) => s.Do(node, async host =>
    {
        var receipt = EngineOf(host).ReceiptOf(id)!;
        await receipt.RefreshAsync();
        return TextOf((await command(EngineOf(host), Anyone with { Command = receipt })).Value);
    });
}
