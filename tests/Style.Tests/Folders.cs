using System.Text.RegularExpressions;
using Mono.Cecil;
using Mono.Cecil.Rocks;

namespace OrleansKv.Style.Tests;

/// <summary>Inside a project, folders refer to each other in one direction. The root counts as a folder.</summary>
public partial class Folders
{
    private const string RedisCommands = "src/Extensions/Redis/Commands/";

    [Fact, Trait("Tier", "2")]
    public void The_folders_of_a_project_refer_in_one_direction() => Offenders.None(
        from project in Sources.Under("src", "*.csproj").Select(file => Path.GetFileNameWithoutExtension(file.Path))
        let sources = Sources.Under(Sources.FolderOf(project))
        where sources.DistinctBy(file => Path.GetDirectoryName(file.Path)).Count() > 1
        from circle in Circles(References(Sources.Assembly(project), sources))
        select circle);

    [Fact]
    public void A_circle_is_shown_with_the_references_that_close_it() => Assert.Equal(
        ["a -> b: A uses B\n  b -> c: B uses C\n  c -> a: C uses A, D uses A"],
        Circles([new("x/X.cs", "a/A.cs"), new("a/A.cs", "a/E.cs"), new("a/A.cs", "b/B.cs"), new("b/B.cs", "c/C.cs"),
            new("c/C.cs", "a/A.cs"), new("c/D.cs", "a/A.cs")]));

    [Theory, Trait("Tier", "2")]
    [InlineData("Core", "Key.cs", "Limits.cs")] // only constants, which leave no trace in the assembly
    [InlineData("Core", "IWatchable.cs", "WatchEvent.cs")] // a type argument in a signature
    [InlineData("Cli", "Program.cs", "CommandTree.cs")] // a call in an async method
    public void A_reference_is_found_without_a_using(string project, string from, string to) => Assert.Contains(
        (from, to),
        References(Sources.Assembly(project), Sources.Under(Sources.FolderOf(project)))
            .Select(reference => (Path.GetFileName(reference.From), Path.GetFileName(reference.To))));

    /// <returns>For each folder that is part of a circle, the shortest one.</returns>
    private static IEnumerable<string> Circles(IEnumerable<Reference> references)
    {
        var steps = references.Where(r => r.Step.From != r.Step.To).ToLookup(r => r.Step);
        var next = steps.ToLookup(step => step.Key.From, step => step.Key.To);
        return next.Select(folder => ShortestCircle(folder.Key, next)).OfType<string[]>()
            .DistinctBy(circle => string.Join(' ', circle.Distinct().Order(StringComparer.Ordinal)))
            .Select(circle => string.Join("\n  ", circle.Zip(circle.Skip(1), (from, to) =>
                $"{from} -> {to}: {string.Join(", ", steps[(from, to)].Take(8))}")));
    }

    private static string[]? ShortestCircle(string start, ILookup<string, string> next)
    {
        var seen = new HashSet<string>();
        var paths = new Queue<string[]>([[start]]);
        while (paths.TryDequeue(out var path))
        {
            if (next[path[^1]].Contains(start)) return [.. path, start];
            foreach (var folder in next[path[^1]].Where(seen.Add)) paths.Enqueue([.. path, folder]);
        }
        return null;
    }

    /// <summary>Which file uses which: types and calls from the assembly, constants from the text.</summary>
    private static List<Reference> References(string assembly, IReadOnlyList<SourceFile> sources)
    {
        var files = (from file in sources
                     from Match type in Declaration().Matches(file.Text)
                     select (Name: type.Groups[1].Value, file.Path)).ToLookup(type => type.Name, type => type.Path);
        using var module = ModuleDefinition.ReadModule(assembly);
        var compiled = from type in module.GetAllTypes()
                       from user in files[OutermostName(type)].Take(1)
                       from used in TypesUsedBy(type).SelectMany(WithArguments).Where(used => used.Scope == module)
                       from file in files[OutermostName(used)].Take(1)
                       select new Reference(user, file);
        var constants = (from type in module.Types
                         from field in type.Fields.Where(field => field.IsLiteral)
                         from file in files[OutermostName(type)].Take(1)
                         select (Name: $"{type.Name}.{field.Name}", file)).ToLookup(c => c.Name, c => c.file);
        var inlined = from user in sources
                      from line in user.Lines.Where(line => !line.TrimStart().StartsWith('/'))
                      from Match member in Member().Matches(line)
                      from file in constants[member.Groups[1].Value]
                      select new Reference(user.Path, file);
        return [.. compiled.Concat(inlined).Distinct()];
    }

    private static IEnumerable<TypeReference?> TypesUsedBy(TypeDefinition type) =>
    [
        type.BaseType, .. type.Interfaces.Select(i => i.InterfaceType), .. type.Fields.Select(f => f.FieldType),
        .. type.Properties.SelectMany(p => p.CustomAttributes).Concat(type.CustomAttributes)
            .Select(attribute => attribute.AttributeType),
        .. type.Methods.SelectMany(method => Signature(method).Concat(method.HasBody ? Body(method) : [])),
    ];

    private static IEnumerable<TypeReference> Signature(MethodReference method) =>
    [
        method.DeclaringType, method.ReturnType, .. method.Parameters.Select(p => p.ParameterType),
        .. (method as GenericInstanceMethod)?.GenericArguments ?? [],
    ];

    private static IEnumerable<TypeReference?> Body(MethodDefinition method) =>
        method.Body.Instructions.SelectMany(instruction => instruction.Operand switch
        {
            TypeReference type => [type],
            FieldReference field => [field.DeclaringType, field.FieldType],
            MethodReference called => Signature(called),
            _ => [],
        }).Concat(method.Body.ExceptionHandlers.Select(handler => handler.CatchType));

    private static IEnumerable<TypeReference> WithArguments(TypeReference? type) => type switch
    {
        null or GenericParameter => [],
        GenericInstanceType generic => generic.GenericArguments.SelectMany(WithArguments).Append(generic.ElementType),
        TypeSpecification wrapped => WithArguments(wrapped.ElementType),
        _ => [type],
    };

    private static string OutermostName(TypeReference type) =>
        type.DeclaringType is { } outer ? OutermostName(outer) : type.Name.Split('`')[0];

    [GeneratedRegex(
        @"^(?:\w+ )*?(?:class|record struct|record|struct|interface|enum|delegate [^(]+?) (\w+)(?=[\s(<;:]|$)",
        RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex(@"\b(?=([A-Z]\w*\.[A-Z]\w*))")]
    private static partial Regex Member();

    private sealed record Reference(string From, string To)
    {
        public (string From, string To) Step => (FolderOf(From), FolderOf(To));

        /// <summary>
        /// The readers of old formats are part of the folder above them, and only set aside. The Redis commands
        /// are sorted by subject, not by layer: their table names every handler, and MULTI and scripts use the table.
        /// </summary>
        private static string FolderOf(string file) => file.StartsWith(RedisCommands, StringComparison.Ordinal)
            ? RedisCommands
            : Path.GetDirectoryName(file)!.Replace("/OldFormats", "");

        public override string ToString() =>
            $"{Path.GetFileNameWithoutExtension(From)} uses {Path.GetFileNameWithoutExtension(To)}";
    }
}
