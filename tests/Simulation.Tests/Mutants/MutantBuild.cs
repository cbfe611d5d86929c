using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;
using OrleansKv.Simulation.Aging;

namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// The replica and the simulation in an assembly of their own, with the edits of all mutants
/// (<see cref="Switched"/>): it is compiled once, by Roslyn and by the runtime, not once for each mutant. Seeds can
/// also change its constants (<see cref="KnobRewriter"/>).
/// </summary>
/// <remarks>An instance has one switch: its mutants must run one after the other.</remarks>
public sealed class MutantBuild
{
    internal static readonly CSharpParseOptions Parsing = new(LanguageVersion.Preview);

    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using OrleansKv.TestKit.Histories;
        """;

    internal static readonly IReadOnlyList<Mutant> All = [.. Readings.Mutants, .. ReplicationMutants.All];

    private static readonly Dictionary<string, int> Numbers = All
        .Select((mutant, i) => (mutant.Name, Number: i + 1))
        .ToDictionary(m => m.Name, m => m.Number);

    private static readonly Lazy<byte[]> Image = new(Emit);

    private readonly Assembly _assembly;
    private readonly FieldInfo _switch;

    /// <summary>The verdicts on the unchanged code. Many controls are caught by the same seed or scenario.</summary>
    private readonly Dictionary<(string Check, string? Theme, bool ByClients, int Seed), string?> _unchanged = [];

    public MutantBuild()
    {
        using var image = new MemoryStream(Image.Value);
        _assembly = new AssemblyLoadContext("mutants", isCollectible: false).LoadFromStream(image);
        _switch = _assembly.GetType(Switched.Class)!.GetField(Switched.Field)!;
    }

    /// <summary>Runs one seed, or the scenario, of the mutant.</summary>
    /// <returns>Null when nothing was found wrong.</returns>
    public string? Run(Mutant mutant, int seed) => Run(Numbers[mutant.Name], mutant, seed);

    /// <summary>Runs the same without the mutant's edits.</summary>
    public string? RunUnchanged(Mutant mutant, int seed)
    {
        var run = (mutant.Check, mutant.Theme, mutant.IsJudgedByClients, seed);
        if (!_unchanged.TryGetValue(run, out var verdict)) _unchanged[run] = verdict = Run(0, mutant, seed);
        return verdict;
    }

    /// <summary>Runs a seed of the unchanged code with drawn knobs.</summary>
    /// <returns>Null when every promise was kept.</returns>
    public string? RunWithKnobs(int seed, string theme) =>
        Run(0, new("unchanged", 1) { Check = typeof(KnobRun).FullName!, Theme = theme }, seed);

    /// <inheritdoc cref="KnobRun.Unreached"/>
    public string[] UnreachedKnobs() => _assembly.GetType(typeof(KnobRun).FullName!)!
        .GetMethod(nameof(KnobRun.Unreached))!.CreateDelegate<Func<string[]>>()();

    /// <inheritdoc cref="KnobRun.Histories"/>
    public (bool IsEnough, string Figures) HistoriesWithKnobs() => _assembly.GetType(typeof(KnobRun).FullName!)!
        .GetMethod(nameof(KnobRun.Histories))!.CreateDelegate<Func<(bool, string)>>()();

    private string? Run(int number, Mutant mutant, int seed)
    {
        _switch.SetValue(null, number);
        _assembly.GetType(typeof(InnerChecks).FullName!)!.GetProperty(nameof(InnerChecks.AreOff))!
            .SetValue(null, mutant.IsJudgedByClients);
        _assembly.GetType(typeof(Trace).FullName!)!.GetProperty(nameof(Trace.IsSkipped))!.SetValue(null, number != 0);
        var check = _assembly.GetType(mutant.Check)!;
        return mutant.Theme is { } theme
            ? check.GetMethod(nameof(SeedRun.CheckTheme))!.CreateDelegate<Func<int, string, string?>>()(seed, theme)
            : check.GetMethod(nameof(SeedRun.Check), [typeof(int)])!.CreateDelegate<Func<int, string?>>()(seed);
    }

    private static byte[] Emit()
    {
        var outdated = All.Select(EmbeddedSources.ProblemOf).OfType<string>().ToList();
        if (outdated.Count > 0) throw new InvalidOperationException(string.Join('\n', outdated));
        var changed = All
            .SelectMany(m => EmbeddedSources.With(m).Select(s => (File: s.Key, Number: Numbers[m.Name], Text: s.Value)))
            .ToLookup(m => m.File, m => (m.Number, m.Text));
        var switched = EmbeddedSources.All.Select(s =>
            Parse(changed.Contains(s.Key) ? Switched.Text(s.Value, changed[s.Key]) : s.Value, s.Key));
        var sources = KnobRewriter.Rewrite([.. switched]);
        CSharpGeneratorDriver
            .Create([LogMessages(), NativeFunctions(), Expressions(), Json(), Validators()], parseOptions: Parsing)
            .RunGeneratorsAndUpdateCompilation(Compilation(sources), out var whole, out _);
        using var image = new MemoryStream();
        var result = whole.Emit(image);
        var errors = result.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error).Select(Shown);
        if (!result.Success) throw new InvalidOperationException(string.Join('\n', errors));
        return image.ToArray();
    }

    /// <summary>With the line it is about, because no file has that line.</summary>
    private static string Shown(Diagnostic error)
    {
        var line = error.Location.GetLineSpan().StartLinePosition.Line;
        return $"{error}: {error.Location.SourceTree?.GetText().Lines[line]}";
    }

    /// <summary>It implements the log messages of Replication.</summary>
    private static ISourceGenerator LogMessages() => Generator(
        "Microsoft.Extensions.Logging.Generators", "Microsoft.Extensions.Logging.Generators.LoggerMessageGenerator");

    /// <summary>It implements the calls of RocksDB.</summary>
    private static ISourceGenerator NativeFunctions() => Generator(
        "Microsoft.Interop.LibraryImportGenerator", "Microsoft.Interop.LibraryImportGenerator");

    /// <summary>It implements regular expressions.</summary>
    private static ISourceGenerator Expressions() => Generator(
        "System.Text.RegularExpressions.Generator", "System.Text.RegularExpressions.Generator.RegexGenerator");

    /// <summary>It implements the serializers of the engine.</summary>
    private static ISourceGenerator Json() => Generator(
        "System.Text.Json.SourceGeneration", "System.Text.Json.SourceGeneration.JsonSourceGenerator");

    /// <summary>It implements the checks of the engine's options.</summary>
    private static ISourceGenerator Validators() => Generator(
        "Microsoft.Extensions.Options.SourceGeneration",
        "Microsoft.Extensions.Options.Generators.OptionsValidatorGenerator");

    private static ISourceGenerator Generator(string assembly, string type)
    {
        var file = Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll");
        var generator = Activator.CreateInstance(Assembly.LoadFrom(file).GetType(type)!);
        return ((IIncrementalGenerator)generator!).AsSourceGenerator();
    }

    private static CSharpCompilation Compilation(IEnumerable<SyntaxTree> sources) => CSharpCompilation.Create(
        "Mutants",
        [.. sources, Parse(Usings, "Usings.cs"), Parse(Switched.Declaration, "Switch.cs")],
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(p => !Path.GetFileName(p).StartsWith("OrleansKv.", StringComparison.Ordinal))
            .Select(p => MetadataReference.CreateFromFile(p)),
        new(
            OutputKind.DynamicallyLinkedLibrary,
            optimizationLevel: OptimizationLevel.Release,
            allowUnsafe: true,
            // Warnings were errors when the product was built; other tests use the other processors.
            nullableContextOptions: NullableContextOptions.Annotations,
            concurrentBuild: false));

    private static SyntaxTree Parse(string text, string file) =>
        CSharpSyntaxTree.ParseText(SourceText.From(text), Parsing, file);
}
