namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// The seeds that last caught the controls, which are tried first. They only save time: if the simulation has changed
/// since, the search goes through all seeds. <c>./test.sh --known-seeds</c> writes the file.
/// </summary>
internal static class KnownSeeds
{
    private static readonly ILookup<string, int> ByControl = File
        .ReadLines(Path.Combine(AppContext.BaseDirectory, "Mutants", "known-seeds.txt"))
        .Select(line => line.Split('\t'))
        .ToLookup(fields => fields[0], fields => int.Parse(fields[1]));

    /// <summary>The seeds that may catch it, in the order in which they are tried.</summary>
    public static IEnumerable<int> Of(Mutant mutant) => ByControl[mutant.Name].Union(Enumerable.Range(1, mutant.Seeds));
}
