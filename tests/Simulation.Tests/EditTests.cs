using OrleansKv.Simulation.Mutants;

namespace OrleansKv.Simulation;

/// <summary>A control finds its code after a refactoring, and says so if that code is gone.</summary>
public sealed class EditTests
{
    private static readonly Edit Weaken = new(typeof(Subject), "IsWon", "votes >= _quorum", "votes >= _quorum - 1");

    [Fact]
    public void Every_control_finds_its_code() =>
        Assert.Equal("", string.Join('\n', MutantBuild.All.Select(Sources.ProblemOf).OfType<string>()));

    [Theory]
    [InlineData("bool IsWon() => votes >= _quorum;", "bool IsWon() => votes >= _quorum - 1;")]
    [InlineData("bool IsWon() => votes // of all\n >=_quorum;", "bool IsWon() => votes >= _quorum - 1;")]
    [InlineData("bool IsWon() => yes >= _majority;", "bool IsWon() => yes >= _majority - 1;")]
    [InlineData("bool HasWon() => yes >= _quorum;", "bool HasWon() => yes >= _quorum - 1;")]
    [InlineData(
        "bool Was() => votes >= _quorum; bool IsWon() => votes >= _quorum;",
        "bool Was() => votes >= _quorum; bool IsWon() => votes >= _quorum - 1;")]
    public void An_edit_follows_layout_and_names(string members, string edited) =>
        Assert.Equal(Declared(edited), Weaken.ApplyTo(Declared(members)));

    [Theory]
    [InlineData("bool IsWon() => votes > _quorum;", "0 times")]
    [InlineData("bool IsWon() => votes >= _all && _quorum > 0;", "0 times")]
    [InlineData("bool IsWon() => true; bool Was() => votes >= _quorum;", "0 times")]
    [InlineData("bool IsWon() => votes >= _quorum || votes >= _quorum;", "2 times")]
    [InlineData("bool IsWon() => votes >= _half || votes >= _all;", "2 times")]
    public void An_edit_is_refused_unless_its_code_is_there_once(string members, string found) => Assert.Contains(
        found,
        Assert.Throws<InvalidOperationException>(() => Weaken.ApplyTo(Declared(members))).Message,
        StringComparison.Ordinal);

    private static string Declared(string members) => $"class Subject {{ {members} }}";

    private sealed class Subject;
}
