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

    /// <summary>Begins an operation at A, keeps some of its requests from the peers, and then crashes A.</summary>
    public static void Strand(
        this Stage stage, Func<ReplicaHost, Task> operation, Predicate<Request> isLost, Func<bool> isStored)
    {
        stage.World.HidesChanges = true;
        stage.World.Loses = sent => sent is PeerRequest.Protocol(var request) && isLost(request);
        stage['A'].Process!.Run(() => _ = operation(stage['A'].Host!));
        stage.Until("A has stored the change", isStored);
        stage.Crash("A");
        stage.Pass(10); // the requests in flight arrive, and are lost
        stage.World.Loses = null;
        stage.World.HidesChanges = false;
    }

    /// <summary>Starts A again, and gives its stranded change the time to spread.</summary>
    public static void Return(this Stage stage)
    {
        stage.Start("A");
        stage.Until("A is ready", () => stage['A'].Host!.IsReady);
        stage.Pass(AWhile);
    }

    /// <summary>Proposes a change at this node, whichever node owns the key.</summary>
    public static Task<WriteResult> ProposeAsync(this ReplicaHost host, Key key, Change change) =>
        host.Operations.Keys.ChangeAsync(key, change, host.Cluster.Clock.Deadline);
}
