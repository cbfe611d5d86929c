using System.Globalization;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Prompt;

/// <summary>
/// Explains words that a command does not take, and names the form that works. They are usually options of Redis,
/// options of the command line at the prompt or the reverse, further keys, or text without quotes.
/// </summary>
internal static class ExtraWords
{
    private const string Quotes = "text with spaces needs \"quotes\"";

    private static readonly WriteOption Expiry = new("EX", "--ttl", "seconds");

    private static readonly WriteOption[] Options =
    [
        Expiry, new("NX", "--if-absent", null), new("TYPE", "--type", "type"),
        .. ConditionOption.All.Select(option => new WriteOption(option.Word, option.Flag, option.Argument)),
    ];

    /// <param name="line">All words of the line, beginning with the command.</param>
    /// <param name="extra">The first word that the command cannot take.</param>
    public static CliException AtPrompt(List<Token> line, Token extra)
    {
        var command = Vocabulary.Find(line[0].Text)!;
        // An option of the command line may have been taken for the key or the value.
        var at = line.FindIndex(token => token == extra || (token.IsPlain && IsFlag(token.Text)));
        string[] words = [.. line.Skip(at).Select(token => token.Text)];
        var cause = (line[at].IsPlain ? PromptOption(command, words) : null)
            ?? $"'{words[0]}' is one argument too many: " + command.Name switch
            {
                "GET" => "MGET key... shows several values, and a key with spaces needs \"quotes\"",
                "DEL" or "GETDEL" => $"{command.Name} takes one key, so write one {command.Name} for each",
                "SET" when line.Count % 2 == 1 => $"{Quotes}, and MSET key value... stores several keys",
                _ => Quotes,
            };
        return CliException.Usage(Print.Visible($"{cause}. Usage: {command.Usage}"));
    }

    /// <param name="command">The name of a command of kv.</param>
    /// <param name="words">The words that it did not take.</param>
    /// <param name="hasOption">Whether the command has an option with this name.</param>
    /// <returns>A sentence; null if there is no advice.</returns>
    public static string? OnCommandLine(string command, string[] words, Func<string, bool> hasOption)
    {
        var (word, argument) = (words[0].ToUpperInvariant(), words.ElementAtOrDefault(1));
        if (Options.FirstOrDefault(option => option.Word == word && hasOption(option.Flag)) is { } known)
            return $"Write {known.Spell(known.Flag, argument)}.";
        if (hasOption(Expiry.Flag) && ExpiryAdvice(word, argument, Expiry.Flag, "'kv upd'") is { } advice)
            return $"To set an expiry, {advice}.";
        return command switch
        {
            "set" when word == "XX" => "'kv upd' stores a value only if the key exists.",
            "set" => "Text with spaces needs quotes, and 'kv mset' stores several keys.",
            "upd" or "append" or "push" => "Text with spaces needs quotes.",
            "get" => "'kv mget' shows several values.",
            "del" => "Run 'kv del' for each key, or name several with --prefix, or --from and --to.",
            "export" => "The only argument is the file to write; choose keys with --prefix.",
            _ => null,
        };
    }

    /// <summary>
    /// Whether a later pair of an MSET is probably meant as an option of a write, ours or Redis's. Words that are also
    /// common keys, such as "type", count only in capitals, or before a media type.
    /// </summary>
    public static bool IsWriteOption(string key, string value) => key.ToUpperInvariant() switch
    {
        "EX" or "PX" or "EXAT" or "PXAT" or "KEEPTTL" or "NX" or "XX" => true,
        "TYPE" => key == "TYPE" || value.Contains('/'),
        _ => key is "TTL" or "EXPIRE" || ConditionOption.Find(key) is not null,
    };

    private static bool IsFlag(string word) => OptionSpelling.NameIn(word) is not null;

    /// <returns>Null if the first word does not look like an option.</returns>
    private static string? PromptOption(WordHelp command, string[] words)
    {
        var (word, argument) = (words[0].ToUpperInvariant(), words.ElementAtOrDefault(1));
        if (OptionSpelling.NameIn(words[0]) is { } flag)
        {
            if (words[0] != flag) argument = words[0][(flag.Length + 1)..];
            return $"There is no option {flag} at the prompt: {FlagAdvice(command, flag, argument)}";
        }
        var known = Options.FirstOrDefault(option => option.Word == word);
        if (command.Options.Contains(word))
            return known?.Argument is { } missing
                ? $"{word} needs an argument: write {word} {missing}"
                : $"{word} cannot be combined with another condition";
        if (known is not null || word == "XX") return $"{command.Name} has no option {word}";
        if (!command.Options.Contains(Expiry.Word)) return null;
        var advice = word == "GET" && (argument is null || command.Options.Contains(argument.ToUpperInvariant()))
            ? "read the key with GET first, or use TXN to do both atomically"
            : ExpiryAdvice(word, argument, Expiry.Word, "UPD");
        return advice is null ? null : $"{command.Name} has no option {word}: {advice}";
    }

    private static string FlagAdvice(WordHelp command, string flag, string? argument)
    {
        if (Options.FirstOrDefault(option => option.Flag == flag && command.Options.Contains(option.Word)) is { } known)
            return $"end the line with {known.Spell(known.Word, argument)}";
        return (command.Name, flag) switch
        {
            ("GET", "--raw") => "GET key > file writes the bytes unchanged",
            (_, "--server" or "-s") => "USE server switches to another server",
            (_, "--json" or "--application" or "--timeout" or "--context") => "pass it to kv when you open the prompt",
            _ => $"leave the prompt, and see 'kv {command.Name.ToLowerInvariant()} --help'",
        };
    }

    /// <summary>Translates other ways to set an expiry; returns null if the word is none of them.</summary>
    /// <param name="option">The option that sets a time to live.</param>
    /// <param name="update">The command that replaces a value and keeps its expiry.</param>
    private static string? ExpiryAdvice(string word, string? argument, string option, string update) => word switch
    {
        "PX" when long.TryParse(argument, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds) =>
            $"write {option} {Seconds.Text(milliseconds / 1000.0)}, which is in seconds",
        "TTL" or "EXPIRE" when double.TryParse(argument, CultureInfo.InvariantCulture, out _) =>
            $"write {option} {argument}",
        "PX" or "EXAT" or "PXAT" => $"write {option} and the seconds from now",
        "KEEPTTL" => $"use {update}, which keeps the expiry",
        _ => null,
    };

    /// <summary>An option of a write, with its word at the prompt and its flag on the command line.</summary>
    /// <param name="Argument">The name of its argument; null if it has none.</param>
    private sealed record WriteOption(string Word, string Flag, string? Argument)
    {
        /// <summary>Writes the option with its argument, except a value, which may be a password.</summary>
        public string Spell(string name, string? given) =>
            Argument is null ? name : $"{name} {(Argument == "value" ? Argument : given ?? Argument)}";
    }
}
