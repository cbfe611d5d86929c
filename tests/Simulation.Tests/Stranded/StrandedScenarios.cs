using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Stranded;

/// <summary>
/// Runs the scenarios in which only an absent node has stored a write (docs/internals/protocol/stranded.md).
/// </summary>
internal static class StrandedScenarios
{
    public static readonly IReadOnlyDictionary<string, (int Voters, Action<Stage> Play)> All =
        KeyScenarios.All.Concat(FailedWriteScenarios.All).Concat(FaultSweeps.All).Concat(ControlKeyScenarios.All)
            .ToDictionary(scenario => scenario.Play.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name)
    {
        var plan = new ShellPlan(seed)
        {
            Voters = All[name].Voters,
            Keys = 2,
            TransactionClients = 1, // the witness then leaves expiries to the scenario, which sees what clients see
            Timing = new(Operation: 1500, Round: 300, Ping: 100, Suspicion: 400, CatchUp: 200),
        };
        var world = new ShellWorld(plan, null);
        using var processor = new Processor();
        world.Loop.Processor = processor;
        try
        {
            var stage = new Stage(world);
            stage.Pass(1000);
            All[name].Play(stage);
            return null;
        }
        catch (Violation violation)
        {
            return $"{name} ({seed}), after {world.Now} ms: {violation.Message}";
        }
        finally
        {
            foreach (var node in world.Nodes) node.Process?.Kill();
        }
    }
}
