using System.CommandLine;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>--help of every command.</summary>
public class HelpPageTests
{
    private static readonly Command[] Commands = [.. All(CommandTree.Build(new FakeTerminal().Terminal))];

    [Fact]
    public async Task Only_required_arguments_have_angle_brackets()
    {
        foreach (var command in Commands)
        {
            var page = (await HelpAsync(command)).Split("Commands:")[0];
            foreach (var argument in command.Arguments)
            {
                var isOptional = argument.Arity.MinimumNumberOfValues == 0;
                var (wanted, other) = ($"[{argument.Name}]", $"<{argument.Name}>");
                if (!isOptional) (wanted, other) = (other, wanted);
                Assert.Contains($"  {wanted} ", page, StringComparison.Ordinal);
                Assert.DoesNotContain(page.Split('\n'), line => !IsOption(line) && line.Contains(other));
            }
        }
    }

    [Fact]
    public async Task An_option_has_its_value_in_angle_brackets_and_its_default_once()
    {
        foreach (var command in Commands)
            foreach (var line in (await HelpAsync(command)).Split('\n').Where(IsOption))
            {
                Assert.DoesNotMatch(@"^  -.*? \[\w+\]  ", line);
                Assert.DoesNotMatch(@"\(default.*\[default", line);
            }
    }

    [Fact]
    public async Task A_list_of_commands_shows_them_as_their_own_pages_do()
    {
        foreach (var command in Commands.Where(c => c.Subcommands.Count > 0))
        {
            var page = await HelpAsync(command);
            foreach (var sub in command.Subcommands)
            {
                var usage = (await HelpAsync(sub)).Split('\n').SkipWhile(l => l != "Usage:").ElementAt(1);
                var shown = usage[usage.IndexOf($" {sub.Name}", StringComparison.Ordinal)..]
                    .Replace(" [options]", "").Replace(" [command]", "");
                Assert.Contains($" {shown} ", page, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task The_main_page_has_valid_examples_then_each_command_in_one_group_and_the_exit_codes_last()
    {
        var root = Commands[0];
        var sections = (await HelpAsync(root)).ReplaceLineEndings("\n").Split("\n\n")
            .Select(section => section.Split('\n')).ToArray();
        Assert.Equal(("Examples:", "Options:", "Exit codes:"), (sections[2][0], sections[^2][0], sections[^1][0]));
        Assert.All(sections[2][1..], example => Assert.Empty(root.Parse(example[4..].Split("  ")[0]).Errors));
        Assert.Equal(
            root.Subcommands.Select(command => command.Name).Order(),
            sections[3..^2].SelectMany(group => group[1..]).Select(row => row.Split(' ')[2]).Order());
    }

    [Fact]
    public void A_command_that_a_narrow_terminal_has_wrapped_stays_together()
    {
        const string row = "  elect <name> [--  Wait to become\n  command]          the\n                    leader.\n";
        var page = MainHelp.Arrange($"Description:\n\nUsage:\n\nOptions:\n\nCommands:\n{row}  up  Start.");
        Assert.Contains($"Locks:\n{row}\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_command_argument_and_option_is_described() => Assert.All(
        Commands.SelectMany(c => c.Arguments.Concat<Symbol>(c.Options).Append(c)),
        symbol => Assert.False(string.IsNullOrEmpty(symbol.Description), symbol.Name));

    private static bool IsOption(string line) => line.StartsWith("  -", StringComparison.Ordinal);

    private static async Task<string> HelpAsync(Command command)
    {
        var terminal = new FakeTerminal();
        Assert.Equal(0, await terminal.RunAsync([.. PathOf(command), "--help"]));
        return terminal.Out.ToString();
    }

    private static IEnumerable<Command> All(Command command) =>
        command.Subcommands.SelectMany(All).Prepend(command);

    private static IEnumerable<string> PathOf(Command command) => command is RootCommand
        ? []
        : PathOf(command.Parents.OfType<Command>().Single()).Append(command.Name);
}
