using System.CommandLine;
using System.CommandLine.Parsing;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Detects unknown and misplaced options. The parser treats an unknown option as an argument, and any word after an
/// option as its value, so 'mset a 1 --ttl 60' would store a key named --ttl.
/// </summary>
internal static class StrayOptions
{
    /// <summary>
    /// The name that marks an argument or option as accepting any text, even text that looks like an option.
    /// </summary>
    private const string Value = "value";

    /// <summary>The name of an argument whose words are keys and values in turn.</summary>
    public const string Pairs = "key value";

    /// <summary>
    /// Rejects stray options, and warns about values that are spelled like one of kv's options or like standard input.
    /// Words after "--" are never options.
    /// </summary>
    /// <exception cref="CliException">A word that is not a value is spelled like an option.</exception>
    public static void Check(ParseResult parsed, string[] arguments, Action<string> warn)
    {
        var command = parsed.CommandResult.Command;
        var unmarked = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .ToHashSet<object>(ReferenceEqualityComparer.Instance);
        var values = new List<string>();
        foreach (var (symbol, token, isValue) in Words(parsed.CommandResult))
        {
            var word = token.Value;
            if (!unmarked.Contains(token)) continue;
            if (symbol is Option && !arguments.Contains(word)) continue; // written as --prefix=--word
            if (isValue && Devices.IsStandardInput(word) && !RunsProgram(command))
                values.Add($"The value is the text '{word}', not standard input. To read standard input, write @-. "
                    + $"To confirm the text, {Confirmation(command, symbol, word)}");
            if (OptionSpelling.NameIn(word) is not { } name) continue;
            if (!isValue) throw CliException.Usage(Refusal(command, symbol, word, name));
            if (HasOption(parsed.RootCommandResult.Command, name))
                values.Add($"{word} is an option of kv, but is used as a value here. To confirm that, "
                    + Confirmation(command, symbol, word));
        }
        values.ForEach(warn);
    }

    private static string Confirmation(Command command, Symbol symbol, string word) =>
        symbol is Option ? $"write {symbol.Name}={word}."
        : RunsProgram(command) ? "choose another value."
        : "put '--' before it.";

    private static string Refusal(Command command, Symbol symbol, string word, string name)
    {
        if (symbol is Option)
            return $"{symbol.Name} needs a value, but is followed by {word}. If that is the value, write "
                + $"{symbol.Name}={word}.";
        var refusal = $"There is no option {name} for '{PathOf(command)}'";
        return RunsProgram(command)
            ? $"{refusal}; those of the command follow '--'."
            : $"{refusal}: --help lists the options. If you mean a key, a prefix or a file, put '--' before it.";
    }

    private static IEnumerable<(Symbol Symbol, Token Token, bool IsValue)> Words(CommandResult last)
    {
        for (var at = last; at is not null; at = at.Parent as CommandResult)
            foreach (var result in at.Children)
                foreach (var (index, token) in result.Tokens.Index())
                    if (result is ArgumentResult { Argument: { Name: not HelpPage.Program } argument })
                        yield return (
                            argument, token, argument.Name == Value || (argument.Name == Pairs && index % 2 == 1));
                    else if (result is OptionResult { Option: var option })
                        yield return (option, token, option.HelpName == Value || option.Name == $"--{Value}");
    }

    private static bool HasOption(Command command, string name) =>
        command.Options.Any(option => option.Name == name || option.Aliases.Contains(name))
        || command.Subcommands.Any(sub => HasOption(sub, name));

    private static bool RunsProgram(Command command) => command.Arguments is [.., { Name: HelpPage.Program }];

    /// <returns>The command as it is typed: "kv history keep".</returns>
    public static string PathOf(Command command) =>
        command.Parents.FirstOrDefault() is Command parent ? $"{PathOf(parent)} {command.Name}" : "kv";
}
