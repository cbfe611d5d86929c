using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>Every <see cref="OperationCase"/> through kv.</summary>
public sealed class OperationTests
{
    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task It_ends_the_same_as_a_command_and_at_the_prompt(string name)
    {
        var given = OperationCases.Named(name);
        await using var cluster = await ApiCluster.StartAsync();
        foreach (var isPrompt in new[] { false, true })
        {
            await cluster.Store.ClearAsync(0, default);
            await given.ArrangeAsync(cluster.Store);
            var terminal = cluster.Terminal(isPrompt ? given.Spelling.Line + "\n" : "");
            terminal.IsTerminal = !isPrompt; // a pipe would get a value's bytes instead of a line
            Assert.Equal(given.ExitCode, await terminal.RunAsync(isPrompt ? [] : given.Spelling.Command.Split(' ')));
            Assert.Contains(given.Output, $"{(given.ExitCode == 0 ? terminal.Out : terminal.Error)}");
            Assert.Equal(given.After, await OperationCase.ValueAsync(cluster.Store));
        }
    }

    [Fact]
    public void The_history_keeps_no_value() => Assert.All(
        OperationCases.All.Select(found => found.Spelling)
            .Where(spelling => spelling.Change.Value is not null || spelling.IfMatch is not null),
        spelling => Assert.Equal(spelling.Line.Split(' ')[0] + " k ", History.Kept(spelling.Line)));
}
