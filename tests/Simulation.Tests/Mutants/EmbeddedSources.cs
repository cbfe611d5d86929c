using System.Collections.Concurrent;
using System.Reflection;
using System.Text.RegularExpressions;
using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Mutants;

/// <summary>The sources of the replica and of the simulation, as this assembly was built from it.</summary>
internal static class EmbeddedSources
{
    private const string Prefix = "source/";

    /// <summary>The changed files of each mutant, by its name. Finding its code means parsing them.</summary>
    private static readonly ConcurrentDictionary<string, Dictionary<string, string>> Changed = [];

    public static IReadOnlyDictionary<string, string> All { get; } = Read();

    /// <summary>
    /// The product's own checks would end many wrong readings at their first step. A control is to show that the
    /// simulation notices the damage, so they are off while a control runs.
    /// </summary>
    private static Edit NoInvariants =>
        new(typeof(Invariant), "Check", "!holds", $"!holds && {Switched.Class}.{Switched.Field} == 0");

    /// <returns>Null when all code that the mutant changes is there.</returns>
    public static string? ProblemOf(Mutant mutant)
    {
        try
        {
            With(mutant);
            return null;
        }
        catch (InvalidOperationException e)
        {
            return $"'{mutant}' is out of date: {e.Message}";
        }
    }

    /// <returns>The files that it changes.</returns>
    /// <exception cref="InvalidOperationException">The code to change is not there.</exception>
    public static IReadOnlyDictionary<string, string> With(Mutant mutant) =>
        Changed.GetOrAdd(mutant.Name, _ => With(mutant, All));

    private static Dictionary<string, string> With(Mutant mutant, IReadOnlyDictionary<string, string> original)
    {
        var changed = new Dictionary<string, string>();
        foreach (var edit in mutant.Edits)
        {
            var file = FileOf(edit.Type, original);
            changed[file] = edit.ApplyTo(changed.GetValueOrDefault(file) ?? original[file]);
        }
        return changed;
    }

    private static string FileOf(Type type, IReadOnlyDictionary<string, string> sources)
    {
        var declaration = new Regex($@"^\w[\w ]* (class|record|struct) {type.Name}\b", RegexOptions.Multiline);
        return sources.Single(source => source.Value.Contains($"namespace {type.Namespace};", StringComparison.Ordinal)
            && declaration.IsMatch(source.Value)).Key;
    }

    private static Dictionary<string, string> Read()
    {
        var assembly = Assembly.GetExecutingAssembly();
        var all = new Dictionary<string, string>();
        foreach (var name in assembly.GetManifestResourceNames())
        {
            if (!name.StartsWith(Prefix, StringComparison.Ordinal)) continue;
            using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
            all[name[Prefix.Length..].Replace('\\', '/')] = reader.ReadToEnd();
        }
        foreach (var (file, text) in With(new("all controls", 1, NoInvariants), all)) all[file] = text;
        return all;
    }
}
