using System.CommandLine;
using System.CommandLine.Parsing;
using OrleansKv.Cli.Prompt;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Detects unknown and misplaced options. The parser treats an unknown option as an argument, and any word after an
/// option as its value, so 'mset a 1 --ttl 60' would store a key named --ttl.
/// </summary>
internal static class StrayOptions
{
    /// <summary>The name of an argument or option that holds a value, as opposed to a key or a file.</summary>
    private const string Value = "value";

    /// <summary>The name of an argument whose words are keys and values in turn.</summary>
    public const string Pairs = "key value";

    /// <summary>
    /// Rejects words that are spelled like options, and values that are spelled like standard input. Words after "--"
    /// are taken as they are.
    /// </summary>
    /// <exception cref="CliException">There is such a word.</exception>
    public static void Check(ParseResult parsed, string[] arguments)
    {
        var command = parsed.CommandResult.Command;
        var unmarked = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .ToHashSet<object>(ReferenceEqualityComparer.Instance);
        foreach (var (symbol, token, isValue) in Words(parsed.CommandResult))
        {
            var word = token.Value;
            if (!unmarked.Contains(token)) continue;
            if (symbol is Option && !arguments.Contains(word)) continue; // written as --prefix=--word
            if (isValue && Devices.IsStandardInput(word) && !RunsProgram(command))
                throw CliException.Usage(
                    $"'{word}' is not read as standard input: for that, write @-. If you mean the text '{word}', "
                    + Confirmation(symbol, word));
            if (OptionSpelling.NameIn(word) is { } name)
                throw CliException.Usage(Refusal(command, symbol, word, name));
        }
        if (command.Arguments is not [{ Name: Pairs } pairs] || parsed.GetResult(pairs) is not { } given) return;
        foreach (var pair in given.Tokens.Chunk(2).Skip(1))
            if (pair is [var key, var value] && unmarked.Contains(key)
                && ExtraWords.IsWriteOption(key.Value, value.Value))
                throw CliException.Usage(
                    $"'{PathOf(command)}' has no option {key.Value}: use 'kv set' for each key. If you mean a key "
                    + $"named {key.Value}, put '--' before it.");
    }

    private static string Confirmation(Symbol symbol, string word) =>
        symbol is Option ? $"write {symbol.Name}={word}." : "put '--' before it.";

    private static string Refusal(Command command, Symbol symbol, string word, string name)
    {
        if (symbol is Option)
            return $"{symbol.Name} needs a value, but is followed by {word}. If that is the value, write "
                + $"{symbol.Name}={word}.";
        var refusal = $"There is no option {name} for '{PathOf(command)}'";
        return RunsProgram(command)
            ? $"{refusal}; those of the command follow '--'."
            : $"{refusal}: --help lists the options. If you mean a key, a value or a file, put '--' before it.";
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

    private static bool RunsProgram(Command command) => command.Arguments is [.., { Name: HelpPage.Program }];

    /// <returns>The command as it is typed: "kv history keep".</returns>
    public static string PathOf(Command command) =>
        command.Parents.FirstOrDefault() is Command parent ? $"{PathOf(parent)} {command.Name}" : "kv";
}
