using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using OrleansKv.Cli.Prompt;

namespace OrleansKv.Cli.Commands;

/// <summary>Describes a parse error briefly. The full help would bury the one line that says what is wrong.</summary>
internal static partial class ParseErrors
{
    public static string Describe(ParseResult parsed, string[] arguments) => MaskUrls(Misuse(parsed), arguments);

    private static string Misuse(ParseResult parsed)
    {
        var named = parsed.CommandResult.Command;
        if (named is RootCommand && parsed.UnmatchedTokens is [[not '-', ..] word, ..])
            return $"'{word}' is not a command: {Suggestion(named, parsed.UnmatchedTokens)}.";
        // This is probably the rest of an unquoted connection string, whose password must not be printed.
        if (parsed.UnmatchedTokens.Any(token => token.Contains("password=", StringComparison.OrdinalIgnoreCase))
            && parsed.Tokens.Any(token => token.Value == "--membership"))
            return Clusters.MembershipArgument.Forms;
        var details = $"'{StrayOptions.PathOf(named)} --help' has the details.";
        // The parser skips an unknown first word, and reports errors of the command that follows it.
        if (parsed.Tokens is [{ Type: TokenType.Argument, Value: [not '-', ..] first }, ..])
            return $"'{first}' is not a command. {details}";
        var problems = parsed.Errors.Select(error => Plain(error.Message, parsed)).Distinct();
        var advice = parsed.UnmatchedTokens.Count == 0 ? null : ExtraWords.OnCommandLine(
            named.Name, [.. parsed.UnmatchedTokens], flag => named.Options.Any(option => option.Name == flag));
        return string.Join(' ', problems.Append(advice).Append(details).OfType<string>());
    }

    /// <summary>Rewrites the parser's messages that do not name the cause.</summary>
    private static string Plain(string message, ParseResult parsed)
    {
        if (message.StartsWith("Required argument ", StringComparison.Ordinal))
            return Missing(parsed) ?? message;
        // Only numbers are parsed into a type, and the name of the type means nothing to the user.
        if (message.IndexOf(" as expected type", StringComparison.Ordinal) is not (>= 0 and var at)) return message;
        if (!message.AsSpan(at).Contains("System.Int", StringComparison.Ordinal))
            return $"{message[..at]}: it is not a valid number.";
        return $"{message[..at]}: it is {(QuotedInteger().IsMatch(message) ? "out of range" : "not an integer")}.";
    }

    private static string? Missing(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        string[] names =
        [
            .. command.Arguments
                .Where(argument => argument.Arity.MinimumNumberOfValues > 0 && !argument.HasDefaultValue
                    && parsed.GetResult(argument) is not { Tokens.Count: > 0 })
                .Select(argument => $"<{argument.Name}>"),
        ];
        if (names.Length == 0) return null;
        return $"'{StrayOptions.PathOf(command)}' is missing {string.Join(" and ", names)}."
            + (names.Contains("<value>") ? $" {StoreWords.ValueForms}" : "");
    }

    /// <summary>
    /// Suggests a command for an unknown word, which may be another store's command, or a subcommand without its
    /// parent.
    /// </summary>
    private static string Suggestion(Command root, IReadOnlyList<string> words)
    {
        var word = words[0].ToLowerInvariant();
        string[] groups =
            [.. root.Subcommands.Where(group => group.Subcommands.Any(sub => sub.Name == word)).Select(g => g.Name)];
        // "stop B" is about one node, although "stop" alone means 'kv down'.
        if (groups.Contains("server") && words is [_, var node] && (NodeId.TryParse(node, out _) || node == "all"))
            return $"use 'kv server {word} {node}'";
        if (ForeignCommands.OneShot(word) is { } known) return known;
        return groups.Length > 0
            ? "use " + string.Join(" or ", groups.Select(group => $"'kv {group} {word}'"))
            : "'kv --help' lists them";
    }

    /// <summary>
    /// Masks the passwords of URLs in a parser error, which quotes the arguments that it did not recognize.
    /// </summary>
    private static string MaskUrls(string message, string[] arguments) =>
        arguments.Where(word => word.Contains("://", StringComparison.Ordinal))
            .Aggregate(message, (text, url) => text.Replace(url, Server.Masked(url), StringComparison.Ordinal));

    [GeneratedRegex("argument '[+-]?[0-9]+'")]
    private static partial Regex QuotedInteger();
}
