using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace OrleansKv.Simulation.Mutants;

/// <summary>One wrong reading of the design, as a change of the code that has it right.</summary>
/// <param name="Name">What the wrong code does.</param>
/// <param name="Seeds">It must be caught within so many.</param>
public sealed record Mutant(string Name, int Seeds, params Edit[] Edits)
{
    /// <summary>What of the simulation is run to catch it: seeds, or one scenario.</summary>
    public string Check { get; init; } = typeof(SeedRun).FullName!;

    /// <summary>Seeds of one theme only: what is wrong is too rare elsewhere.</summary>
    public string? Theme { get; init; }

    /// <summary>Whether it must be caught without the <see cref="InnerChecks"/>.</summary>
    public bool IsJudgedByClients { get; init; }

    public bool IsScenario => Seeds == 1;

    public override string ToString() => Name;
}

/// <summary>Replaces some code in one member of a type.</summary>
/// <remarks>
/// Tokens are compared, so layout and comments do not matter, nor does the file. A name that the code no longer has
/// was renamed: it matches whatever name is in its place, and <paramref name="To"/> gets that name too. If the member
/// itself was renamed, the whole type is searched.
/// </remarks>
/// <param name="Member">Its name, which for a constructor is that of the type.</param>
/// <param name="From">Must occur there exactly once: a control follows the code it is about.</param>
public sealed record Edit(Type Type, string Member, string From, string To)
{
    /// <param name="source">The file that declares the type.</param>
    /// <exception cref="InvalidOperationException">The code is not there exactly once.</exception>
    public string ApplyTo(string source)
    {
        var code = Scope(source)
            .SelectMany(node => SyntaxFactory.ParseTokens(node.ToString(), initialTokenPosition: node.SpanStart))
            .ToArray();
        var from = Tokens(From);
        var gone = Names(from).Except(Names(code)).ToHashSet();
        var found = Enumerable.Range(0, Math.Max(0, code.Length - from.Length + 1))
            .Select(start => (Start: start, Renamed: Match(from, code.AsSpan(start), gone)))
            .Where(match => match.Renamed is not null)
            .ToArray();
        if (found is not [(var first, { } renamed)])
            throw new InvalidOperationException($"{Type.Name}.{Member} has '{From}' {found.Length} times, not once.");
        var to = SourceText.From(To).WithChanges(Tokens(To)
            .Where(token => renamed.ContainsKey(token.Text))
            .Select(token => new TextChange(token.Span, renamed[token.Text])));
        return $"{source[..code[first].SpanStart]}{to}{source[code[first + from.Length - 1].Span.End..]}";
    }

    private SyntaxNode[] Scope(string source)
    {
        var type = CSharpSyntaxTree.ParseText(source, MutantBuild.Parsing).GetRoot().DescendantNodes()
            .OfType<TypeDeclarationSyntax>().First(declared => declared.Identifier.Text == Type.Name);
        SyntaxNode[] members = [.. type.Members.Where(member => NameOf(member) == Member)];
        return members.Length > 0 ? members : [type];
    }

    private static string? NameOf(MemberDeclarationSyntax member) => member switch
    {
        MethodDeclarationSyntax method => method.Identifier.Text,
        ConstructorDeclarationSyntax constructor => constructor.Identifier.Text,
        PropertyDeclarationSyntax property => property.Identifier.Text,
        FieldDeclarationSyntax field => field.Declaration.Variables[0].Identifier.Text,
        _ => null,
    };

    /// <returns>The new name of each name that is gone; null if the code does not begin with these tokens.</returns>
    private static Dictionary<string, string>? Match(
        SyntaxToken[] from, ReadOnlySpan<SyntaxToken> code, HashSet<string> gone)
    {
        var renamed = new Dictionary<string, string>();
        for (var i = 0; i < from.Length; i++)
        {
            var (wanted, found) = (from[i].Text, code[i].Text);
            if (gone.Contains(wanted) && code[i].IsKind(SyntaxKind.IdentifierToken)) renamed.TryAdd(wanted, found);
            if (renamed.GetValueOrDefault(wanted, wanted) != found) return null;
        }
        return renamed;
    }

    private static SyntaxToken[] Tokens(string code) => [.. SyntaxFactory.ParseTokens(code).SkipLast(1)];

    private static IEnumerable<string> Names(SyntaxToken[] tokens) =>
        tokens.Where(token => token.IsKind(SyntaxKind.IdentifierToken)).Select(token => token.Text);
}
