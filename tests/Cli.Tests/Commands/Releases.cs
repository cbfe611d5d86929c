using System.CommandLine;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>Scripts keep working: nothing that was released is removed.</summary>
public sealed class Releases
{
    [Fact]
    public void Commands_keep_their_names_options_and_arguments() =>
        Released.IsKept("commands", Spellings("kv", CommandTree.Build(new FakeTerminal().Terminal)));

    [Fact]
    public void The_prompt_keeps_its_words() => Released.IsKept(
        "prompt",
        Vocabulary.Words.SelectMany(word => word.Options.Select(option => $"{word.Name} {option}").Append(word.Name)));

    private static IEnumerable<string> Spellings(string line, Command command) =>
    [
        line,
        .. command.Arguments.Select((_, place) => $"{line} <argument {place + 1}>"),
        .. command.Options.SelectMany(option => option.Aliases.Append(option.Name)).Select(name => $"{line} {name}"),
        .. command.Subcommands.SelectMany(
            sub => sub.Aliases.Append(sub.Name).SelectMany(name => Spellings($"{line} {name}", sub))),
    ];
}
