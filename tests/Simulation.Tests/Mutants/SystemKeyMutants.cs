using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of rules R50 and R51: clears and listings that reach system keys.</summary>
internal static class SystemKeyMutants
{
    /// <summary>Simulated as the protocol alone.</summary>
    public static IEnumerable<Mutant> OfProtocol =>
    [
        new("a clear empties a system key", 200,
            new Edit(
                typeof(Acceptor), "Decide",
                "if (request is Request.OfKey { Key.IsSystem: true }) return OnSystemKey(state, row, request);",
                ""),
            new Edit(typeof(ClearEpochs), "Of", "key.IsSystem ? OfSystemKeys : epoch", "epoch"))
        {
            Theme = "system-keys",
        },
        new("a system key's row is erased as a row of an older epoch", 200, new Edit(
            typeof(Upkeep), "Erase", "entry.Epoch < ClearEpochs.Of(key, life.Epoch))", "entry.Epoch < life.Epoch)"))
        {
            Theme = "system-keys",
        },
        new("a request for a system key takes the replica back to its epoch", 50, new Edit(
            typeof(Acceptor), "OnSystemKey", "return step with { State = step.State with { Epoch = state.Epoch } };",
            "return step;"))
        {
            Theme = "system-keys",
        },
    ];

    /// <summary>Simulated as whole hosts.</summary>
    public static IEnumerable<Mutant> OfHosts =>
    [
        new("a listing shows system keys", 50, new Edit(
            typeof(ReplicaPage), "Add", "if (!request.Keys.ShowsSystem && key.IsSystem) return Skip(key);", ""))
        {
            Theme = "system-keys",
        },
    ];
}
