using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Mono.Cecil;
using OrleansKv.TestingHost;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Client.Tests;

/// <summary>A program that was written against a release calls the same methods, and stores the same bytes.</summary>
public sealed partial class ReleasedBindingTests
{
    /// <summary>
    /// An overload that always counts as new. Right after a release no other is, and the test would compare nothing.
    /// </summary>
    private const string KnownOverload =
        "OrleansKv.Client.PlainCalls.SetStringAsync:client,key,text,ifRevision,cancellationToken";

    private static readonly string[] Projects = ["Client", "Grains.Abstractions"];
    private static readonly string[] Untyped = ["default", "null", "new()"];

    /// <summary>
    /// Writes calls of every released method that has gained an overload, and compiles them twice: against the
    /// assemblies without their unreleased methods, and against the whole ones.
    /// </summary>
    [Fact, Tier(2)]
    public void A_new_overload_takes_no_call_from_a_released_method()
    {
        HashSet<string> overloaded = [];
        var released = Compile(Projects.Select(project => Released(project, overloaded)));
        var current = Compile(Projects.Select(project => MetadataReference.CreateFromFile(PathOf(project))));
        var methods = Projects
            .Select(project => released.SourceModule.ReferencedAssemblySymbols.Single(a => a.Name == NameOf(project)))
            .SelectMany(assembly => TypesIn(assembly.GlobalNamespace))
            .SelectMany(type => type.GetMembers().OfType<IMethodSymbol>())
            .Where(method => method.DeclaredAccessibility == Accessibility.Public)
            .Where(method => overloaded.Contains(NameOf(method)));
        var source = new StringBuilder(
            "using OrleansKv.Client; using OrleansKv.Grains; using Microsoft.Extensions.DependencyInjection;\n"
            + "class Program {");
        foreach (var (index, method) in methods.Index()) source.Append(CallerOf(method, index));
        var program = CSharpSyntaxTree.ParseText(source.Append('}').ToString());

        var before = released.AddSyntaxTrees(program).GetSemanticModel(program);
        var after = current.AddSyntaxTrees(program).GetSemanticModel(program);
        var calls = program.GetRoot().DescendantNodes().OfType<ExpressionStatementSyntax>()
            .Select(call => (Call: call.Expression, Was: before.GetSymbolInfo(call.Expression).Symbol?.ToString()))
            .Where(call => call.Was is not null).ToArray();
        Assert.Contains(calls, call => $"{call.Call}" == "client.SetStringAsync(key, text, default)");
        Assert.Empty(
            from call in calls
            let now = after.GetSymbolInfo(call.Call).Symbol?.ToString()
            where now != call.Was
            select $"{call.Call} was {call.Was}, and is {now ?? "an error"}");
    }

    [Fact]
    public async Task Typed_writes_store_the_released_bytes()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await using var lease = await store.AcquireLockAsync("lock");
        var (flag, type) = (new MemberNameTests.Flag(true, 25, "é"), MemberNameTests.Plain.Default.Flag);
        const string Camel = """{"on":true,"percent":25,"user":"\u00E9"}""";
        const string Pascal = """{"On":true,"Percent":25,"User":"\u00E9"}""";
        (Func<string, Task> Write, string Json)[] writes =
        [
            (key => store.SetAsync(key, flag, default), Camel),
            (key => store.SetAsync(key, flag, type, null), Pascal),
            (key => store.TrySetAsync(key, flag, new()), Camel),
            (key => store.UpdateAsync(key, _ => flag, type), Pascal),
            (key => store.UpdateManyAsync([key], draft => draft.Set(key, flag)), Camel),
            (key => lease.SetAsync(key, flag, default), Camel),
            (key => lease.SetAsync(key, flag, type), Pascal),
            (key => store.SetAsync(key, "hello"), "\"hello\""),
            (key => store.SetAsync<string?>(key, null), "null"),
            (key => store.UpdateManyAsync([key], draft => draft.Set<string?>(key, null)), "null"),
        ];
        foreach (var (index, (write, json)) in writes.Index())
        {
            await write($"{index}");
            Assert.Equal(new(Encoding.UTF8.GetBytes(json), Value.Json), await store.GetAsync<Value>($"{index}"));
        }
    }

    private static string NameOf(string project) => $"OrleansKv.{project}";

    private static string NameOf(IMethodSymbol method) =>
        method.MethodKind == MethodKind.Constructor ? method.ContainingType.Name : method.Name;

    private static string PathOf(string project) => Path.Combine(AppContext.BaseDirectory, $"{NameOf(project)}.dll");

    private static CSharpCompilation Compile(IEnumerable<MetadataReference> ours)
    {
        var others = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Dependency().IsMatch(Path.GetFileName(path)))
            .Select(path => MetadataReference.CreateFromFile(path));
        return CSharpCompilation.Create("Program", references: [.. ours, .. others]);
    }

    /// <summary>Removes the public methods that are not in the project's list of shipped members.</summary>
    /// <param name="removed">Receives the names of those methods.</param>
    private static PortableExecutableReference Released(string project, HashSet<string> removed)
    {
        var shipped = File.ReadLines(Path.Combine(Repository.Root, "src", project, "PublicAPI.Shipped.txt"))
            .Select(line => Signature().Match(line)).Where(match => match.Success)
            .Select(match => $"{match.Groups["name"]}:" + string.Join(
                ',', ParameterName().Matches(TypeArguments().Replace($"{match.Groups["parameters"]}", ""))))
            .Where(signature => signature != KnownOverload)
            .ToHashSet();
        using var module = ModuleDefinition.ReadModule(PathOf(project));
        foreach (var type in module.Types.Where(type => type is { IsPublic: true, HasGenericParameters: false }))
            foreach (var method in type.Methods.Where(method => method.IsPublic && !method.IsVirtual).ToArray())
            {
                var name = method.IsConstructor ? type.Name : method.Name;
                var parameters = string.Join(',', method.Parameters.Select(parameter => parameter.Name));
                var isCall = method.IsConstructor ? type.Name == nameof(HttpKeyValueClient) : !method.IsSpecialName;
                if (!isCall || shipped.Contains($"{type.FullName}.{name}:{parameters}")) continue;
                method.IsPrivate = true;
                removed.Add(name);
            }
        using var image = new MemoryStream();
        module.Write(image);
        return MetadataReference.CreateFromImage(image.ToArray());
    }

    private static IEnumerable<INamedTypeSymbol> TypesIn(INamespaceSymbol space) =>
        space.GetTypeMembers().Where(type => type.DeclaredAccessibility == Accessibility.Public)
            .Concat(space.GetNamespaceMembers().SelectMany(TypesIn));

    /// <summary>Writes a method that calls the given one in many ways, not all of which compile.</summary>
    private static string CallerOf(IMethodSymbol method, int index)
    {
        var closed = method.IsGenericMethod ? "<T>" : "";
        var declared = method.Parameters.Select(parameter => $"{parameter.Type} {parameter.Name}");
        var (parameters, target) = (method.Parameters.ToArray(), $"self.{method.Name}");
        if (method.IsExtensionMethod) (parameters, target) = (parameters[1..], $"{parameters[0].Name}.{method.Name}");
        else if (method.MethodKind == MethodKind.Constructor) target = $"new {method.ContainingType}";
        else declared = declared.Append($"{method.ContainingType} self");
        var calls = from arguments in ArgumentsOf(parameters, isNamed: false, untyped: Effort.Of(1, 2))
                    from typeArguments in new[] { "", closed }.Distinct()
                    select $"{target}{typeArguments}({string.Join(", ", arguments)});\n";
        // A body is bound as a whole, so each call gets a method of its own.
        return string.Concat(calls.Select(
            (call, n) => $"void M{index}_{n}{closed}({string.Join(", ", declared)}) {{ {call} }}"));
    }

    /// <summary>Every list of arguments in which each is a variable or a literal, named or not, or left out.</summary>
    /// <param name="untyped">How many more arguments may be literals.</param>
    private static IEnumerable<string[]> ArgumentsOf(IParameterSymbol[] parameters, bool isNamed, int untyped)
    {
        if (parameters is not [var first, .. var rest]) return [[]];
        var isFixed = first.Type.SpecialType == SpecialType.System_String && first.Name is "key" or "name";
        var given = from value in untyped > 0 && !isFixed ? Untyped.Prepend(first.Name) : [first.Name]
                    from named in isNamed ? [true] : isFixed ? [false] : new[] { false, true }
                    from others in ArgumentsOf(rest, named, value == first.Name ? untyped : untyped - 1)
                    select (string[])[named ? $"{first.Name}: {value}" : value, .. others];
        return first.IsOptional ? given.Concat(ArgumentsOf(rest, isNamed: true, untyped)) : given;
    }

    [GeneratedRegex(@"^(System\.(Private\.CoreLib|Runtime|Text\.Json)|.*\.Abstractions(?<!Grains.*)|.*Kv\.Core)\.dll$")]
    private static partial Regex Dependency();

    [GeneratedRegex(@"(?<name>[\w.]+)(<\w+>)?\((?<parameters>.*)\) ->")]
    private static partial Regex Signature();

    [GeneratedRegex(@"<[^<>]*(<[^<>]*>[^<>]*)*>| = [^,]*")]
    private static partial Regex TypeArguments();

    [GeneratedRegex(@"\w+(?=,|$)")]
    private static partial Regex ParameterName();
}
