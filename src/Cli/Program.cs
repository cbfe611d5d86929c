using System.CommandLine;
using System.CommandLine.Invocation;
using OrleansKv.Backups;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Locks;
using OrleansKv.Cli.Prompt;

namespace OrleansKv.Cli;

internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        var terminal = Terminal.OfProcess();
        if (arguments is [LockGuard.Argument]) return await LockGuard.RunAsync(terminal);
        using var interrupts = terminal.Interrupts;
        interrupts.Listen();
        return await App.RunAsync(arguments, terminal);
    }
}

/// <summary>Parses the command line, runs the command, and turns its failures into messages and exit codes.</summary>
internal static class App
{
    // "@file" is a value read from a file, not a response file with more arguments.
    private static readonly ParserConfiguration Parsing =
        new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };

    public static async Task<int> RunAsync(string[] arguments, Terminal terminal)
    {
        terminal = terminal.WithSafeScreens();
        var json = arguments.TakeWhile(argument => argument != "--").Contains("--json");
        var parsed = CommandTree.Build(terminal).Parse(LowerWord(arguments), Parsing);
        var settings = new InvocationConfiguration
        {
            Output = terminal.Out,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            // Handled by Interrupts: Ctrl-C at the prompt ends the command, not the prompt.
            ProcessTerminationTimeout = null,
        };
        try
        {
            RawArguments.Check(arguments, terminal.RawArguments, LockCommands.CommandLength(parsed));
            if (parsed.Action is not HelpPage)
                StrayOptions.Check(parsed, arguments, text => Print.Warning(terminal, text, json));
            if (parsed.Action is ParseErrorAction) throw CliException.Usage(MaskUrls(Misuse(parsed), arguments));
            ClientOptions.CheckPlaces(parsed);
            return await parsed.InvokeAsync(settings, terminal.Interrupts.Token);
        }
        catch (CliException e)
        {
            Print.Error(terminal, e, json);
            return e.Code;
        }
        catch (BadBackupException e)
        {
            Print.Error(terminal, CliException.Usage(e.Message), json);
            return ExitCode.Usage;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Interrupted;
        }
        catch (OutputLostException e) when (e.IsPipeClosed)
        {
            return ExitCode.PipeClosed;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutputLostException)
        {
            return Fail(FileOwner.Explain(e));
        }
        catch (Exception e)
        {
            return Fail($"This is a bug in kv; please report it: {e}");
        }

        int Fail(string why)
        {
            Print.Error(terminal, new(ExitCode.Internal, why), json);
            return ExitCode.Internal;
        }
    }

    // Describes a parse error briefly. The full help would bury the one line that says what is wrong.
    private static string Misuse(ParseResult parsed)
    {
        var named = parsed.CommandResult.Command;
        if (named is RootCommand && parsed.UnmatchedTokens is [[not '-', ..] word, ..])
            return $"'{word}' is not a command: {Suggestion(named, parsed.UnmatchedTokens)}.";
        // This is probably the rest of an unquoted connection string, whose password must not be printed.
        if (parsed.UnmatchedTokens.Any(token => token.Contains("password=", StringComparison.OrdinalIgnoreCase))
            && parsed.Tokens.Any(token => token.Value == "--membership"))
            return Clusters.MembershipArgument.Forms;
        // A missing argument is reported once for each place that requires it.
        var problem = string.Join(" ", parsed.Errors.Select(e => Plain(e.Message)).Distinct());
        return $"{problem} '{StrayOptions.PathOf(named)} --help' has the details.";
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

    // Only numbers are parsed into a type, and the name of the type means nothing to the user.
    private static string Plain(string message) =>
        message.IndexOf(" as expected type", StringComparison.Ordinal) is >= 0 and var at
            ? message[..at] + ": it is not a valid number."
            : message;

    /// <summary>Commands are case-insensitive, as at the prompt: SET means set.</summary>
    private static string[] LowerWord(string[] arguments) => arguments is [var word, .. var rest]
        && word.All(char.IsAsciiLetterUpper) ? [word.ToLowerInvariant(), .. rest] : arguments;
}
