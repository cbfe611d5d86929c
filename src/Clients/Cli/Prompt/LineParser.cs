using System.Globalization;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Prompt;

/// <summary>Parses a prompt line into a command.</summary>
/// <param name="readFile">Reads the value that @file stands for.</param>
internal sealed class LineParser(Func<string, Content> readFile)
{
    /// <summary>
    /// The contents of the files that the current line names. A line may be parsed twice, but a pipe can be read only
    /// once.
    /// </summary>
    private readonly Dictionary<string, Content> _files = [];

    /// <summary>The words of the line that is being parsed, for error messages.</summary>
    private List<Token> _words = [];

    /// <summary>
    /// Parses a line. A # after a command begins a comment only if it cannot be an argument, as it is in SET k #.
    /// </summary>
    /// <exception cref="CliException">The line is not a known command, or uses one wrongly.</exception>
    public Line Parse(string text)
    {
        if (text.TrimStart().StartsWith('#')) return new Line.Nothing();
        _files.Clear();
        var line = ParseUpToComment(text);
        if (line is not Line.Store(var command)) return line;
        RefuseOptions();
        RefuseLostCharacters(command);
        return line;
    }

    private Line ParseUpToComment(string text)
    {
        try
        {
            return ParseWhole(text);
        }
        catch (CliException)
        {
            if (BeforeComment(text) is { } line) return line;
            throw;
        }
    }

    private Line? BeforeComment(string text)
    {
        // The key and the value may be a # too; more attempts would only make a long line slow.
        const int Attempts = 3;
        var lastLine = text.LastIndexOf('\n');
        foreach (var hash in Splitter.SplitSoFar(text).Where(t => t.IsHash && t.Begin > lastLine).Take(Attempts))
        {
            try
            {
                return ParseWhole(text[..hash.Begin]);
            }
            catch (CliException)
            {
                // The error of the whole line is reported.
            }
        }
        return null;
    }

    private Line ParseWhole(string text)
    {
        if (new PromptStatement(text, quotes: false).IsOpen) throw Splitter.BrokenJson();
        var tokens = _words = Splitter.Split(text);
        if (tokens.Count == 0) return new Line.Nothing();
        var word = tokens[0].Text.ToUpperInvariant();
        return Prompt(word, [.. tokens.Skip(1).Select(t => t.Text)])
            ?? (Store(word, [.. tokens.Skip(1)]) is { } store ? new Line.Store(store) : throw Misused(word));
    }

    /// <summary>Refuses a key or value that is probably meant as an option or a comment.</summary>
    private void RefuseOptions()
    {
        foreach (var token in _words)
            if (token.IsPlain && OptionSpelling.NameIn(token.Text) is { } name)
                throw CliException.Usage(
                    $"There is no option {name} at the prompt: HELP lists the words. If you mean a key or a value, "
                    + "put it in quotes.");
        var word = _words[0].Text.ToUpperInvariant();
        if (word is "MGET" or "MSET" && _words.SkipLast(1).Any(token => token.IsHash))
            throw CliException.Usage(
                $"The # may be a comment or an argument of {word}. Put a comment on its own line, or the # in quotes.");
        if (word != "MSET") return;
        foreach (var pair in _words.Skip(3).Chunk(2))
            if (pair[0].IsPlain && ExtraWords.IsWriteOption(pair[0].Text, pair[1].Text))
                throw CliException.Usage(
                    $"MSET has no option {pair[0].Text}: use SET for each key. If you mean a key, put it in quotes.");
    }

    /// <summary>
    /// Refuses a word that would lose a backslash or quotes that are probably a part of it. The error does not show the
    /// word, which may be a password.
    /// </summary>
    private void RefuseLostCharacters(StoreCommand command)
    {
        foreach (var (at, token) in _words.Index())
        {
            if (token.BareEscape is { } escape)
                throw CliException.Usage(
                    $"{escape} in word {at + 1} is ambiguous. To keep the backslash, put the word in 'single quotes'; "
                    + "if you mean the escape, in \"double quotes\".");
            // The name of a file is quoted after its sign: GET key >"my file", SET key @"my file".
            var isFile = (command is StoreCommand.Get && at > 1)
                || (token.Text is ['@', .. var path] && _files.ContainsKey(path));
            if (token.LostQuotes && !isFile)
                throw CliException.Usage(
                    $"The quotes inside word {at + 1} would be lost. Put the whole word in the other kind of quotes, "
                    + "or write \\' and \\\".");
        }
    }

    private static Line? Prompt(string word, string[] rest) => (word, rest) switch
    {
        ("STATUS", []) => new Line.Status(),
        ("USE", [var server]) => new Line.Use(server),
        ("TIMING", []) => new Line.Timing(null),
        ("TIMING", [var on]) => new Line.Timing(OnOrOff(on)),
        ("HELP" or "?", []) => new Line.Help(null),
        ("HELP" or "?", [var about]) => new Line.Help(
            Vocabulary.Find(about) ?? throw Misused(about)),
        ("EXIT" or "QUIT", []) => new Line.Exit(),
        _ => null,
    };

    private StoreCommand? Store(string word, Token[] rest) => (word, rest) switch
    {
        ("SET", [var key, var value, .. var options]) => Write(OperationTable.Put, key, value, options),
        ("UPD", [var key, var value, .. var options]) => Update(key, value, options),
        ("PUSH", [var prefix, var value, .. var options]) =>
            new StoreCommand.Push(Write(OperationTable.Put, prefix, value, options)),
        ("TAKE", [{ Text: [.., var last] }]) => new StoreCommand.Take(new() { Prefix = PrefixOf(rest) }, last == '*'),
        ("GET", [var key, .. var file]) => new StoreCommand.Get(key.Text, Raw: false, FileOf(file)),
        ("DEL", [var key, .. var options]) => Write(OperationTable.Delete, key, null, options),
        ("INCR" or "DECR", [var key, .. { Length: < 2 } by]) =>
            StoreCommand.Write.Of(OperationTable.Increment, key.Text, by: word == "INCR" ? By(by) : -By(by)),
        ("TTL", [var key]) => new StoreCommand.TimeToLive(key.Text),
        ("TOUCH", [var key, var seconds]) =>
            StoreCommand.Write.Of(OperationTable.Touch, key.Text, ttl: Seconds.Parse(seconds.Text)),
        ("PERSIST", [var key]) => StoreCommand.Write.Of(OperationTable.Touch, key.Text),
        ("MGET", { Length: > 0 }) => new StoreCommand.GetMany([.. rest.Select(t => t.Text)]),
        ("MSET", { Length: > 0 } pairs) when pairs.Length % 2 == 0 => SetMany(pairs),
        ("TXN", [var json]) => StoreCommand.Transact.Of(ContentOf(json)),
        ("KEYS", { Length: < 2 }) => new StoreCommand.Keys(new() { Prefix = PrefixOf(rest) }, null),
        ("LS", { Length: < 2 }) => new StoreCommand.Folder(new(PrefixOf(rest))),
        ("DU", { Length: < 2 }) => new StoreCommand.Measure(new(PrefixOf(rest))),
        ("FIND", [var text, .. { Length: < 2 } prefix]) =>
            new StoreCommand.Folder(new(PrefixOf(prefix)) { Contains = text.Text }),
        ("WATCH", { Length: < 2 }) => new StoreCommand.Watch(PrefixOf(rest)),
        ("HISTORY", [var key]) => new StoreCommand.History(key.Text),
        ("REVERT", [var key]) => new StoreCommand.Revert(key.Text),
        ("REVERT", [var key, var revision]) =>
            new StoreCommand.Revert(key.Text, ConditionOption.ParseRevision(revision.Text)),
        ("CLEAR", []) => new StoreCommand.Clear(),
        _ => OperationTable.Find(word.ToLowerInvariant()) is { Help: not null } row ? FromTable(row, rest) : null,
    };

    private StoreCommand.Write? FromTable(OperationInfo operation, Token[] rest) => rest switch
    {
        [var key, .. var options] when !operation.Has(Takes.Value) => Write(operation, key, null, options),
        [var key, var value, .. var options] => Write(operation, key, value, options),
        _ => null,
    };

    private StoreCommand.Update Update(Token key, Token value, Token[] options)
    {
        var put = Write(OperationTable.Put, key, value, options, Condition.Exists);
        var hasType = options.Chunk(2).Any(pair => pair[0].Text.Equals("TYPE", StringComparison.OrdinalIgnoreCase));
        return new(put, hasType ? null : ContentOf(value));
    }

    private StoreCommand.Write Write(
        OperationInfo operation, Token key, Token? value, Token[] options, Condition condition = default)
    {
        double? ttl = null;
        var content = value is { } given ? ContentOf(given) : null;
        var seen = new HashSet<string>();
        for (var i = 0; i < options.Length; i++)
        {
            var option = options[i].Text.ToUpperInvariant();
            if (!seen.Add(option)) throw CliException.Usage($"{option} is given twice.");
            if (option is "NX" or "XX" && condition == default && !operation.NeedsKey)
                condition = option == "NX" ? Condition.Absent : Condition.Exists;
            else if (i + 1 == options.Length) throw TooMany(options[i]);
            else if (option == "EX" && operation.Has(Takes.Ttl)) ttl = Seconds.Parse(options[++i].Text);
            else if (option == "TYPE" && content is not null) content = content.As(options[++i].Text);
            else condition = ConditionOf(options[i], options[++i], condition);
        }
        return StoreCommand.Write.Of(operation, key.Text, condition, content, ttl: ttl);
    }

    /// <param name="before">The condition so far; it is replaced unless that would drop a requirement.</param>
    private Condition ConditionOf(Token word, Token argument, Condition before)
    {
        var option = ConditionOption.Find(word.Text) ?? throw TooMany(word);
        var condition = option.Parse(option.TakesValue ? ContentOf(argument) : Content.Text(argument.Text));
        return before.Kind is ConditionKind.Always or ConditionKind.Exists
            ? condition
            : throw CliException.Usage($"{option.Word} cannot be combined with another condition.");
    }

    private StoreCommand.SetMany SetMany(Token[] pairs) =>
        new([.. pairs.Chunk(2).Select(p => KeyValuePair.Create(p[0].Text, ContentOf(p[1])))]);

    private Content ContentOf(Token value) => value switch
    {
        { IsPlain: true, Text: ['@', '@', ..] } => Content.Text(value.Text[1..]),
        { IsPlain: true, Text: "@-" } => throw CliException.Usage(
            "'@-' cannot be used here: the prompt itself reads standard input."),
        { IsPlain: true, Text: ['@', .. var path] } =>
            _files.TryGetValue(path, out var read) ? read : _files[path] = readFile(path),
        _ => Content.Text(value.Text),
    };

    private string? FileOf(Token[] rest) => rest switch
    {
        [] => null,
        [{ IsPlain: true, Text: ">" }, { Text: { Length: > 0 } file }] => file,
        [{ IsPlain: true, Text: ">" or ">>" }, ..] =>
            throw CliException.Usage("Name exactly one file after '>'; it is overwritten: GET key > file."),
        [{ IsPlain: true, Text: ['>', .. { Length: > 0 } file] }] when file[0] != '>' => file,
        _ => throw TooMany(rest[0]),
    };

    private static string PrefixOf(Token[] rest) => rest is [var prefix] ? Prefix.Of(prefix.Text) : "";

    private static long By(Token[] by) => by is not [var token] ? 1
        : long.TryParse(token.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var n)
            && n != long.MinValue ? n
        : throw CliException.Usage(
            $"'{Print.Visible(token.Text)}' is not an integer between -{long.MaxValue} and {long.MaxValue}.");

    private static bool OnOrOff(string text) => text.ToUpperInvariant() switch
    {
        "ON" => true,
        "OFF" => false,
        _ => throw CliException.Usage("TIMING takes ON or OFF."),
    };

    private CliException TooMany(Token token) => ExtraWords.AtPrompt(_words, token);

    private static CliException Misused(string word) => Vocabulary.Find(word) is { Usage: { } usage }
        ? CliException.Usage($"Usage: {usage}")
        : CliException.Usage(
            $"'{Print.Visible(word)}' is not a command: {ForeignCommands.AtPrompt(word) ?? "HELP lists them"}.");
}

/// <summary>
/// A parsed prompt line: a command for the store, or one about the prompt itself.
/// </summary>
internal abstract record Line
{
    public sealed record Store(StoreCommand Command) : Line;

    public sealed record Status : Line;

    public sealed record Use(string Server) : Line;

    /// <param name="On">Null: show the current setting.</param>
    public sealed record Timing(bool? On) : Line;

    /// <param name="About">The command to explain; null to list all commands.</param>
    public sealed record Help(WordHelp? About) : Line;

    public sealed record Exit : Line;

    public sealed record Nothing : Line;
}
