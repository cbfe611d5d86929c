namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// The seeds that last caught the controls, which are tried first. They only save time: if the simulation has changed
/// since, the search goes through all seeds. <c>./test.sh --known-seeds</c> writes the file.
/// </summary>
internal static class KnownSeeds
{
    private static readonly Dictionary<string, int> ByControl = File
        .ReadLines(Path.Combine(AppContext.BaseDirectory, "Mutants", "known-seeds.txt"))
        .Select(line => line.Split('\t'))
        .ToDictionary(fields => fields[0], fields => int.Parse(fields[1]));

    /// <summary>The seeds that may catch it, in the order in which they are tried.</summary>
    public static IEnumerable<int> Of(Mutant mutant)
    {
        var all = Enumerable.Range(1, mutant.Seeds);
        return ByControl.TryGetValue(mutant.Name, out var known) ? all.Prepend(known) : all;
    }
}
