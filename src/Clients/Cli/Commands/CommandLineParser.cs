using System.CommandLine;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Parses the command line. It also accepts forms that System.CommandLine rejects: commands in upper case, 'kv help
/// COMMAND', and the value true or false after a switch.
/// </summary>
internal static class CommandLineParser
{
    // "@file" is a value read from a file, not a response file with more arguments.
    private static readonly ParserConfiguration Parsing =
        new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };

    public static ParseResult Parse(RootCommand root, string[] arguments)
    {
        arguments = LowerWord(arguments);
        var parsed = root.Parse(arguments, Parsing);
        if (IsComplete(parsed)) return parsed;
        return AsHelp(root, arguments, parsed) ?? WithBooleanData(root, arguments, parsed) ?? parsed;
    }

    private static bool IsComplete(ParseResult parsed) => parsed.Errors.Count == 0
        && !parsed.CommandResult.Command.Arguments.Any(
            argument => argument.Name == StrayOptions.Pairs && parsed.GetResult(argument)?.Tokens.Count % 2 == 1);

    /// <summary>Reads 'kv help set' and 'kv token help create' as requests for help.</summary>
    /// <returns>Null unless the word help stands in place of a command.</returns>
    private static ParseResult? AsHelp(RootCommand root, string[] arguments, ParseResult parsed)
    {
        if (parsed.UnmatchedTokens is not ["help", ..]) return null;
        var at = Array.IndexOf(arguments, "help");
        var group = root.Parse(arguments[..at], Parsing).CommandResult.Command;
        if (group.Subcommands.Count == 0 || group.Arguments.Count > 0 || arguments.Take(at).Contains("--")) return null;
        var topic = LowerWord([.. arguments[(at + 1)..].TakeWhile(word => !word.StartsWith('-'))]);
        if (topic is [var first, ..] && group.Subcommands.All(sub => sub.Name != first))
            return root.Parse([.. arguments[..at], first], Parsing); // reports the unknown command
        return root.Parse([.. arguments[..at], .. topic, "--help"], Parsing);
    }

    /// <summary>
    /// Reads true or false after a switch as a key or a value, as in 'kv set beta --if-absent true'. Normally the
    /// switch consumes that word, and it still does if the command is complete without it.
    /// </summary>
    /// <returns>Null unless exactly one reading completes the command.</returns>
    private static ParseResult? WithBooleanData(RootCommand root, string[] arguments, ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (!command.Arguments.Any(argument => argument.Name is "key" or "value" or StrayOptions.Pairs)) return null;
        var switches = command.Options.OfType<Option<bool>>()
            .SelectMany(option => option.Aliases.Append(option.Name)).ToHashSet();
        int[] places =
        [
            .. Enumerable.Range(0, arguments.Length - 1).TakeWhile(at => arguments[at] != "--")
                .Where(at => switches.Contains(arguments[at]) && bool.TryParse(arguments[at + 1], out _)),
        ];
        if (Closing(places) is var all && IsComplete(all)) return all;
        return places.Select(at => Closing([at])).Where(IsComplete).ToArray() is [var only] ? only : null;

        // A switch that has its value takes no further word.
        ParseResult Closing(int[] closed) =>
            root.Parse([.. arguments.Select((word, at) => closed.Contains(at) ? $"{word}=true" : word)], Parsing);
    }

    /// <summary>Commands are case-insensitive, as at the prompt: SET means set.</summary>
    private static string[] LowerWord(string[] arguments) => arguments is [var word, .. var rest]
        && word.All(char.IsAsciiLetterUpper) ? [word.ToLowerInvariant(), .. rest] : arguments;
}
