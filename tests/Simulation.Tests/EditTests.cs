using OrleansKv.Simulation.Mutants;

namespace OrleansKv.Simulation;

/// <summary>A control finds its code after a refactoring, and says so if that code is gone.</summary>
public sealed class EditTests
{
    private static readonly Edit Weaken = new(typeof(Subject), "IsWon", "votes >= _quorum", "votes >= _quorum - 1");

    [Fact, Tier(2)]
    public void Every_control_finds_its_code() =>
        Assert.All(MutantBuild.All.Select(EmbeddedSources.ProblemOf).OfType<string>(), problem => Assert.Fail(problem));

    [Theory]
    [InlineData("Result IsWon() => votes >= _quorum;", "Result IsWon() => votes >= _quorum - 1;")]
    [InlineData("Result IsWon() => votes // of all\n >=_quorum;", "Result IsWon() => votes >= _quorum - 1;")]
    [InlineData("Result IsWon() => yes >= _majority;", "Result IsWon() => yes >= _majority - 1;")]
    [InlineData("Result HasWon() => yes >= _quorum;", "Result HasWon() => yes >= _quorum - 1;")]
    [InlineData(
        "Result Was() => votes >= _quorum; Result IsWon() => votes >= _quorum;",
        "Result Was() => votes >= _quorum; Result IsWon() => votes >= _quorum - 1;")]
    public void An_edit_follows_layout_and_names(string members, string edited) =>
        Assert.Equal(Declared(edited), Weaken.ApplyTo(Declared(members)));

    [Theory]
    [InlineData("Result IsWon() => votes > _quorum;", "0 times")]
    [InlineData("Result IsWon() => votes >= _all && _quorum > 0;", "0 times")]
    [InlineData("Result IsWon() => 1; Result Was() => votes >= _quorum;", "0 times")]
    [InlineData("Result IsWon() => votes >= _quorum || votes >= _quorum;", "2 times")]
    [InlineData("Result IsWon() => votes >= _half || votes >= _all;", "2 times")]
    public void An_edit_is_refused_unless_its_code_is_there_once(string members, string found) => Assert.Contains(
        found,
        Assert.Throws<InvalidOperationException>(() => Weaken.ApplyTo(Declared(members))).Message,
        StringComparison.Ordinal);

    private static string Declared(string members) => $"class Subject {{ {members} }}";

    private sealed class Subject;
}
