using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using OrleansKv.Simulation.Aging;

namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// Makes the recompiled sources ask <see cref="KnobRun"/> for the value of each knob, and report the branches that
/// depend on it. So the product keeps plain constants, and needs no switch for the simulation.
/// </summary>
internal static class KnobRewriter
{
    private static readonly string Run = $"global::{typeof(KnobRun).FullName}";

    /// <exception cref="InvalidOperationException">The sources no longer have a knob or its gate.</exception>
    public static IEnumerable<SyntaxTree> Rewrite(IReadOnlyList<SyntaxTree> sources)
    {
        var knobNames = Knobs.All.Select(knob => knob.Name).ToHashSet();
        var names = sources.SelectMany(tree => tree.GetRoot().DescendantNodes().OfType<IdentifierNameSyntax>())
            .Where(name => knobNames.Contains(name.Identifier.Text))
            .ToLookup(name => name.Identifier.Text);
        var wrappers = Knobs.All.SelectMany((knob, number) => WrappersOf(knob, number, names[knob.Name]))
            .ToLookup(wrapper => wrapper.Node.SyntaxTree);
        return sources.Select(tree => wrappers.Contains(tree) ? Wrap(tree, wrappers[tree]) : tree);
    }

    private static List<Wrapper> WrappersOf(Knob knob, int number, IEnumerable<IdentifierNameSyntax> names)
    {
        var uses = names.Select(name => UseOf(knob, name)).OfType<SyntaxNode>().Where(IsEvaluatedInARun).ToList();
        if (uses.Count == 0) throw new InvalidOperationException($"The knob {knob} is out of date: nothing uses it.");

        var conditions = knob.Gate is null ? uses.Select(ComparisonAround).OfType<SyntaxNode>() : Gates(knob, uses);
        var chunkings = uses.Select(ChunkingBy).OfType<SyntaxNode>();
        List<Wrapper> probes =
        [
            .. conditions.Select(node => new Wrapper(node, $"{nameof(KnobRun.Decided)}({number}, {node.SpanStart}")),
            .. chunkings.Select(node => new Wrapper(node, $"{nameof(KnobRun.Chunked)}({number}")),
        ];
        if (probes.Count == 0)
            probes.AddRange(uses.Select(use => new Wrapper(use, $"{nameof(KnobRun.Used)}({number}")));
        return [.. uses.Select(use => new Wrapper(use, $"{nameof(KnobRun.Value)}({number}")), .. probes];
    }

    /// <returns>
    /// The name alone inside the knob's type, or with that type before it; null if it is another name.
    /// </returns>
    private static ExpressionSyntax? UseOf(Knob knob, IdentifierNameSyntax name)
    {
        if (name.Parent is MemberAccessExpressionSyntax access && access.Name == name)
            return access.Expression.ToString() == knob.Type.Name ? access : null;
        var type = name.FirstAncestorOrSelf<TypeDeclarationSyntax>();
        return type?.Identifier.Text == knob.Type.Name && !SyntaxFacts.IsInTypeOnlyContext(name) ? name : null;
    }

    /// <summary>Other constants, static fields and defaults of parameters are computed once, for all seeds.</summary>
    private static bool IsEvaluatedInARun(SyntaxNode use) => !use.Ancestors().Any(node => node is ParameterSyntax
        || (node is FieldDeclarationSyntax field
            && (field.Modifiers.Any(SyntaxKind.ConstKeyword) || field.Modifiers.Any(SyntaxKind.StaticKeyword))));

    private static BinaryExpressionSyntax? ComparisonAround(SyntaxNode use) => use.Ancestors()
        .TakeWhile(node => node is BinaryExpressionSyntax or ParenthesizedExpressionSyntax)
        .OfType<BinaryExpressionSyntax>()
        .FirstOrDefault(node => node.OperatorToken.Text is "<" or "<=" or "==" or ">=" or ">");

    private static InvocationExpressionSyntax? ChunkingBy(SyntaxNode use) =>
        use.Parent?.Parent?.Parent is InvocationExpressionSyntax call
        && call.Expression is MemberAccessExpressionSyntax { Name.Identifier.Text: nameof(Enumerable.Chunk) }
            ? call
            : null;

    private static List<SyntaxNode> Gates(Knob knob, List<SyntaxNode> uses)
    {
        var gate = SyntaxFactory.ParseExpression(knob.Gate!);
        var found = uses.Select(use => use.SyntaxTree).Distinct()
            .SelectMany(tree => tree.GetRoot().DescendantNodes())
            .Where(node => node.IsEquivalentTo(gate, topLevel: false))
            .ToList();
        return found.Count > 0
            ? found
            : throw new InvalidOperationException($"The knob {knob} is out of date: there is no '{knob.Gate}'.");
    }

    private static SyntaxTree Wrap(SyntaxTree tree, IEnumerable<Wrapper> wrappers)
    {
        var calls = wrappers.ToLookup(wrapper => wrapper.Node, wrapper => wrapper.CallStart);
        var root = tree.GetRoot().ReplaceNodes(calls.Select(same => same.Key), (original, rewritten) =>
        {
            var text = calls[original].Aggregate(rewritten.ToString(), (inner, call) => $"{Run}.{call}, {inner})");
            return SyntaxFactory.ParseExpression(text, options: MutantBuild.Parsing).WithTriviaFrom(original);
        });
        return tree.WithRootAndOptions(root, tree.Options);
    }

    /// <summary>
    /// A call of <see cref="KnobRun"/> that takes an expression as its last argument, and replaces it.
    /// </summary>
    private sealed record Wrapper(SyntaxNode Node, string CallStart);
}
