using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Stranded;

/// <summary>The steps that the scenarios of stranded writes share. Node A is the one that goes away.</summary>
internal static class Stranding
{
    /// <summary>Milliseconds in which the survivors settle a key, and a returning node spreads what it has.</summary>
    public const int AWhile = 3000;

    /// <summary>Begins an operation at A, and crashes A once it alone has stored a new value for the key.</summary>
    public static void Strand(this Stage stage, Key key, Func<ReplicaHost, Task> operation)
    {
        var before = ValueAtA();
        stage.Strand(
            operation, request => request is Request.Accept accept && accept.Key == key && IsNew(accept.Entry.Value),
            () => IsNew(ValueAtA()));

        bool IsNew(Value? value) => !Equals(value, before);

        Value? ValueAtA() => stage['A'].Disk.Content.Read(key)?.Entry?.Value;
    }

    /// <summary>Begins an operation at A, keeps some of its requests from the peers, and then takes A away.</summary>
    /// <param name="leave">The fault; null: A crashes.</param>
    public static void Strand(
        this Stage stage, Func<ReplicaHost, Task> operation, Predicate<Request> isLost, Func<bool> isStored,
        Action? leave = null)
    {
        stage.World.HidesChanges = true;
        stage.World.Loses = sent => sent is PeerRequest.Protocol(var request) && isLost(request);
        stage['A'].Process!.Run(() => _ = operation(stage['A'].Host!));
        stage.Until("A has stored the change", isStored);
        (leave ?? stage['A'].Crash)();
        stage.Pass(10); // the requests in flight arrive, and are lost
        stage.World.Loses = null;
        stage.World.HidesChanges = false;
    }

    /// <summary>Locks two keys at all replicas, and crashes A once it alone has the commit record.</summary>
    public static void StrandTransaction(this Stage stage, Key[] keys)
    {
        var slot = new SlotExecution(stage['A'].Id, 0, 0).SlotKey;
        stage.Strand(
            host => stage.TransactAsync(host, keys),
            request => request is Request.Accept { Entry.Value.Bytes.Length: > 0 } accept && accept.Key == slot,
            () => stage['A'].Disk.Content.Read(slot)?.Entry?.Value is { Bytes.Length: > 0 });
    }

    /// <summary>Writes the first two keys, in a transaction that may read 1,000 bytes.</summary>
    public static Task<Outcome> TransactAsync(this Stage stage, ReplicaHost host, Key[] keys)
    {
        var writes = new TransactionDecision([new(0, Attempt.ValueOf(7)), new(1, Attempt.ValueOf(8))], new byte[1]);
        var plan = new TransactionPlan(keys, new HashSet<int> { 0, 1 }, (_, _) => new(writes))
        {
            Identity = new(stage.World.NewId(), null, default),
            MaxReadBytes = 1000,
        };
        return host.Store.TransactAsync(plan, host.Arrive(), default).AsTask();
    }

    /// <summary>Cuts the links between two groups of nodes, in both directions.</summary>
    public static void Split(this Stage stage, string some, string others)
    {
        foreach (var one in some)
            foreach (var other in others)
                stage.World.Cut(stage[one].Id, stage[other].Id);
    }

    /// <summary>Heals the network, and waits until all running nodes reach each other.</summary>
    public static void Reconnect(this Stage stage)
    {
        stage.World.Isolated = null;
        stage.World.Heal();
        var running = stage.World.Nodes.Where(node => node.Host is not null).ToArray();
        var all = NodeSet.Of(running.Select(node => node.Id));
        stage.Until("the nodes reach each other", () => running.All(
            node => (all - node.Host!.Replicas.Where(link => link.IsVoting)).IsEmpty));
    }

    public static void UntilReconciled(this Stage stage, string names) => stage.Until(
        $"{names} are reconciled", () => names.All(name => !stage[name].Disk.Content.State.Reconciled.IsNone));

    /// <summary>Starts A again, and gives its stranded change the time to spread.</summary>
    public static void Return(this Stage stage)
    {
        stage.Start("A");
        stage.Until("A is ready", () => stage['A'].Host!.IsReady);
        stage.Pass(AWhile);
    }

    /// <summary>Proposes a change at this node, whichever node owns the key.</summary>
    public static Task<Outcome> ProposeAsync(this ReplicaHost host, Key key, Change change) =>
        host.Operations.Keys.ChangeAsync(key, change, host.Clock.Deadline);
}
