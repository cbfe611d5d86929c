using System.Text.RegularExpressions;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>What the help and docs/cli.md show is what happens.</summary>
public partial class DocumentationTests
{
    [Fact]
    public async Task The_help_gives_the_default_timeout_of_each_command()
    {
        foreach (var command in CommandTree.Build(new FakeTerminal().Terminal).Subcommands)
        {
            if (command.Options.FirstOrDefault(o => o.Name == "--timeout") is not { } timeout) continue;
            var isPatient = command.Name is "import" or "backup" or "restore";
            var seconds = isPatient ? RetryPolicy.Patient(null) : RetryPolicy.Within(null);
            var said = $"(default {seconds.Deadline.TotalSeconds:0}).";
            Assert.EndsWith(said, timeout.Description, StringComparison.Ordinal);
        }
        var terminal = new FakeTerminal();
        Assert.Equal(0, await terminal.RunAsync("import", "--help"));
        Assert.Contains("(default 30)", terminal.Out.ToString(), StringComparison.Ordinal);
    }

    [TmuxFact]
    public async Task The_prompt_shows_what_the_page_shows()
    {
        await using var cluster = await ApiCluster.StartAsync(3);
        using var pane = Pane.Start(cluster, "");
        await pane.ShowsAsync("[A]:");
        pane.Press("Enter");
        await pane.EndsWithAsync("A>");
        var transcript = ManualPage.Read("docs/cli.md").Section("## The prompt").Code("text")[0];
        foreach (var step in Step().Matches(transcript).Select(m => m.Groups[1].Value.TrimEnd()))
        {
            var lines = step.Split('\n').Select(l => l.Trim()).ToArray();
            pane.Press("C-l");
            await pane.EndsWithAsync(lines[0].StartsWith("B> ", StringComparison.Ordinal) ? "B>" : "A>");
            pane.Enter(lines[0][3..]);
            await Poll.UntilAsync($"{step}", () => Shows(pane.Screen, lines), state: () => pane.Screen);
        }
    }

    // The step and a new prompt; a time differs each time.
    private static bool Shows(string screen, string[] lines)
    {
        var rows = screen.Split('\n').Select(r => r.Trim()).ToArray();
        return rows.Length == lines.Length + 1 && rows[^1] is "A>" or "B>"
            && rows.Zip(lines).All(p => Time().Replace(p.First, "(t)") == Time().Replace(p.Second, "(t)"));
    }

    [GeneratedRegex(@"^([AB]> .*(?:\n(?![AB]> ).*)*)", RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(@"\(\d+\.\d ms\)")]
    private static partial Regex Time();
}
