using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication;
using OrleansKv.Replication.Proposing;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Three hosts without trouble, for scenarios. A scenario may play a coordinator by hand, step by step, with a slot of
/// C that the node itself never reaches.
/// </summary>
internal sealed class TransactionScript
{
    public const int Suspicion = 400;

    private const int HandSlot = 63;

    public static readonly ShellPlan Plan = new(1)
    {
        Keys = 3,
        RetriesHaveAges = true,
        ActsLarge = true,
        Duplicate = 0,
        Delay = 1,
        SyncTime = 1,
        Timing = new(Operation: 3000, Round: 200, Ping: 50, Suspicion: Suspicion, CatchUp: 100, Grace: 60_000),
    };

    private TransactionScript(ShellPlan plan) => World = new(plan, null) { IsCalm = true };

    public ShellWorld World { get; }

    public ShellNode A => World.Nodes[0];

    public ShellNode B => World.Nodes[1];

    public ShellNode C => World.Nodes[2];

    public Key X => World.Keys[0];

    public Key Y => World.Keys[1];

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? Play(ShellPlan plan, Action<TransactionScript> scenario)
    {
        using var processor = new Processor();
        var script = new TransactionScript(plan);
        script.World.Loop.Processor = processor;
        try
        {
            script.Start([.. script.World.Nodes]);
            script.Pass(600); // the first walk of a store ends every lock that it finds
            scenario(script);
            return null;
        }
        catch (Violation broken)
        {
            return $"{scenario.Method.Name} ({plan.Seed}): {broken.Message}";
        }
        finally
        {
            foreach (var node in script.World.Nodes) node.Process?.Kill();
        }
    }

    public static void Expect<T>(T expected, T actual, string what)
    {
        if (!Equals(expected, actual)) throw new Violation(null, $"{what}: {actual}, not {expected}");
    }

    public void Start(params ShellNode[] nodes)
    {
        foreach (var node in nodes) node.Start();
        Until("all are ready", () =>
            World.Nodes.All(node => node.Host is { IsReady: true, StoreTime.Median.IsKnown: true }));
    }

    public void Until(string what, Func<bool> holds)
    {
        if (!World.Loop.Run(20_000, holds)) throw new Violation(null, $"never: {what}");
    }

    public void Pass(long milliseconds)
    {
        var isOver = false;
        World.Loop.After(milliseconds, () => isOver = true);
        World.Loop.Run(milliseconds + 1, () => isOver);
    }

    /// <returns>Waits for the result.</returns>
    public Func<T> Begin<T>(ShellNode node, Func<ReplicaHost, Task<T>> call)
    {
        Task<T>? task = null;
        node.Process!.Run(() => task = call(node.Host!));
        return () =>
        {
            Until("a call ends", () => task is { IsCompleted: true });
            return task!.Result;
        };
    }

    public T Do<T>(ShellNode node, Func<ReplicaHost, Task<T>> call) => Begin(node, call)();

    /// <summary>Gives a request directly to these replicas; with none named, to all.</summary>
    public void Deliver(Request request, params ShellNode[] nodes)
    {
        foreach (var node in nodes.Length == 0 ? World.Nodes : nodes)
            Do(node, host => host.Replica.HandleCopyAsync(request, host.Services.Terms.ConfigurationEpoch));
    }

    public Func<Outcome> BeginPut(Key key, int? value, long ttl = 0) => Begin(A, host => host.Store.ChangeAsync(
        key, new Change(World.NewId(), value is { } number ? Attempt.ValueOf(number) : null, default).Lasting(ttl),
        CancellationToken.None).AsTask());

    /// <returns>Its revision.</returns>
    public long Put(Key key, int? value, long ttl = 0) => BeginPut(key, value, ttl)() is Outcome.Committed done
        ? done.Revision
        : throw new Violation(key, "a put is not served");

    public ReadResult Read(Key key) =>
        Do(A, host => host.Store.GetAsync(key, Consistency.Linearizable, default).AsTask());

    public string? Get(Key key) => TransactionHistory.TextOf((Read(key) as ReadResult.Found)?.Value);

    public long? Count(Key key) =>
        Do(A, host => host.Store.ListAsync(new(key.Text, null, 9) { Mode = ListMode.Count }, default).AsTask()).Count;

    public void Clear() => Do(A, host => host.Store.ClearAsync(0, default).AsTask());

    /// <summary>A transaction on X and Y.</summary>
    /// <param name="decide">Gets their values, and returns those to write, X first.</param>
    /// <param name="mayWrite">How many of the keys, X first, it declares.</param>
    public Func<Outcome> Transact(
        ShellNode node, Func<string, Task<int[]>> decide, int mayWrite = 2, Change? identity = null,
        bool isOutdated = false) =>
        Begin(node, host => host.Store.TransactAsync(
            new([X, Y], Enumerable.Range(0, mayWrite).ToHashSet(), async (states, _) =>
            {
                var values = await decide(string.Join(' ', states.Select(key => TransactionHistory.TextOf(key.Value))));
                return new([.. values.Select((value, i) => new KeyUpdate(i, Attempt.ValueOf(value)))], new byte[1]);
            })
            {
                Identity = identity ?? new(World.NewId(), null, default),
                IsOutdated = _ => isOutdated,
            },
            host.Arrive(), default).AsTask());

    /// <summary>Opens an attempt that is played by hand.</summary>
    public SlotExecution Open(int slot = HandSlot)
    {
        var attempt = new SlotExecution(C.Id, slot, 0);
        return attempt with { Revision = Propose(attempt, Change.Set(World.NewId(), SlotState.Empty)).Entry!.Revision };
    }

    public Entry Lock(SlotExecution attempt, Key key, int span = 1) =>
        Step(key, new LockStep.Take(new(attempt, World.EarliestClock) { Span = span })).Entry!;

    public void Release(SlotExecution attempt, Key key, LockedWrite? write) =>
        Step(key, new LockStep.Release(attempt, write));

    public LockedWrite WriteOf(Entry locked, int? value, long expiresAt = 0) => new(
        value is { } number ? Attempt.ValueOf(number) : null, expiresAt,
        new(World.NewId(), locked.Revision + 1, locked.IsTombstone, 0));

    /// <returns>Whether the commit was chosen.</returns>
    public bool Commit(SlotExecution attempt, Dictionary<Key, LockedWrite> record) =>
        Propose(attempt, B.Host!.Services.Locks.Decision(attempt, LockCodec.WriteRecord(record)!))
            .Result is Outcome.Committed;

    public bool Commit(SlotExecution attempt, Key key, LockedWrite write) => Commit(attempt, new() { [key] = write });

    /// <summary>Locks the key and commits a write, without releasing it.</summary>
    public (SlotExecution Execution, Entry Locked, LockedWrite Write) Committed(Key key, int? value,
        int slot = HandSlot)
    {
        var attempt = Open(slot);
        var locked = Lock(attempt, key);
        var write = WriteOf(locked, value);
        Expect(true, Commit(attempt, key, write), "a commit");
        return (attempt, locked, write);
    }

    /// <summary>The chosen entry, with its lock.</summary>
    public Entry Chosen(Key key) => Step(key, null).Entry!;

    private Proposed Step(Key key, LockStep? step) =>
        Do(B, host => host.Operations.OwnerClient.StepAsync(key, step, host.Clock.Deadline));

    private Proposed Propose(SlotExecution attempt, Change change) =>
        Do(B, host => host.Proposers.ProposeAsync(attempt.SlotKey, change, host.Clock.Deadline));
}
