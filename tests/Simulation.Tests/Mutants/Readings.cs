namespace OrleansKv.Simulation.Mutants;

/// <summary>The negative controls for wrong readings of the protocol that are known to lose data.</summary>
internal static class Readings
{
    public static IReadOnlyList<Mutant> Mutants { get; } =
    [
        .. CoreMutants.All, .. BatchMutants.All, .. ShellMutants.All, .. SystemKeyMutants.OfProtocol,
        .. ShareMutants.All, .. FenceMutants.OfProtocol, .. OperationMutants.All, .. RuleMutants.All,
    ];
}
