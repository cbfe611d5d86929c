using System.CommandLine;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands 'kv history', with its subcommands, and 'kv revert'.</summary>
internal sealed class HistoryCommandLine(Terminal terminal, StoreWords words)
{
    /// <summary>
    /// The key argument of 'kv history'. It is declared optional, or the parser would require it before each
    /// subcommand.
    /// </summary>
    private readonly Argument<string?> _shown = new("key")
    {
        Description = "The key. If it has the name of a subcommand, put '--' before it.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public Command History() => Make(
        new("history", "Show a key's revisions, or manage history policies.")
        {
            _shown, Diff(), Keep(), Policies(), End(), Purge(),
        },
        parsed => new StoreCommand.History(parsed.GetValue(_shown)
            ?? throw CliException.Usage("Name a key, or a command that 'kv history --help' lists.")));

    public Command Revert()
    {
        var key = OptionalKey();
        var prefix = PrefixOption("Revert all keys with this prefix, one by one; requires --before.");
        var to = new Option<long?>("--to") { Description = "The revision to revert to.", HelpName = "revision" };
        to.RequireRevision();
        var before = new Option<string?>("--before")
        {
            Description = "Undo the changes since this time, such as 2030-01-31T12:00:00Z, or 15m for 15 minutes ago.",
            HelpName = "time",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Show what would change, without writing anything.",
        };
        const string does = "Undo a key's last change, or revert to a given revision or time.";
        return Make(new("revert", does) { key, to, before, prefix, dryRun }, parsed =>
        {
            var (text, isPrefix) = KeyOrPrefix(parsed.GetValue(key), parsed.GetValue(prefix));
            var revision = parsed.GetValue(to);
            var time = parsed.GetValue(before) is { } given ? TimeArguments.ParseTime(given) : null;
            if (revision is not null && time is not null) throw CliException.Usage("Use --to or --before, not both.");
            if (isPrefix && time is null)
                throw CliException.Usage("--prefix needs --before, because each key has its own revisions.");
            return new StoreCommand.Revert(text, revision, time, isPrefix, parsed.GetValue(dryRun));
        });
    }

    private static Argument<string?> OptionalKey() =>
        new("key") { Description = "The key.", Arity = ArgumentArity.ZeroOrOne };

    private static Argument<string> PrefixArgument() =>
        new("prefix") { Description = "The key prefix, such as config/; '*' means all keys." };

    private static Option<string?> PrefixOption(string does) =>
        new("--prefix") { Description = does, HelpName = "prefix" };

    private static (string Text, bool IsPrefix) KeyOrPrefix(string? key, string? prefix) => (key, prefix) switch
    {
        (not null, null) => (key, false),
        (null, not null) => (PrefixOf(prefix), true),
        _ => throw CliException.Usage("Name either one key, or several with --prefix."),
    };

    /// <summary>Parses a prefix. An empty one is refused, because it may come from an unset shell variable.</summary>
    private static string PrefixOf(string text) => text.Length > 0
        ? Prefix.Of(text)
        : throw CliException.Usage("The prefix is empty. If you mean every key, write '*'.");

    private static string KeysOf(string prefix) =>
        prefix.Length == 0 ? "all keys" : $"the keys that begin with '{Print.Visible(prefix)}'";

    private Command Diff()
    {
        var key = new Argument<string>("key") { Description = words.Key.Description };
        var from = Revision("from", "The earlier revision (default: the one before the newest).");
        var to = Revision("to", "The later revision (default: the newest).");
        return Make(
            new("diff", "Show the difference between two revisions.") { key, from, to },
            parsed => new StoreCommand.Diff(parsed.GetRequiredValue(key), parsed.GetValue(from), parsed.GetValue(to)));

        static Argument<long?> Revision(string name, string does) =>
            new(name) { Description = does, Arity = ArgumentArity.ZeroOrOne };
    }

    private Command Keep()
    {
        var prefix = PrefixArgument();
        var count = new Option<int>("--count")
        {
            Description = $"The number of earlier revisions to keep, up to {Limits.HistoryRevisions}.",
            HelpName = "count",
            Required = true,
        };
        count.RequireRange(1, Limits.HistoryRevisions, "revisions");
        var age = new Option<string?>("--age")
        {
            Description = "How long to keep a revision after it is replaced, such as 12h or 30d.",
            HelpName = "age",
        };
        return Make(new("keep", "Set the history policy of a prefix.") { prefix, count, age, words.Yes }, parsed =>
        {
            var keys = PrefixOf(parsed.GetRequiredValue(prefix));
            if (keys.TrimEnd('*').Contains('*'))
                throw CliException.Usage("Only a '*' at the end is a wildcard: end the prefix before the first '*'.");
            TimeSpan? limit = parsed.GetValue(age) is { } given ? TimeArguments.ParseAge(given) : null;
            return new StoreCommand.Keep(
                new(keys, parsed.GetValue(count), limit), parsed.GetValue(words.Yes) ? null : terminal.ConfirmAsync);
        });
    }

    private Command Policies() =>
        Make(new("policies", "List the history policies."), _ => new StoreCommand.ListPolicies());

    private Command End()
    {
        var prefix = PrefixArgument();
        const string does = "Remove a prefix's history policy, and delete the retained revisions.";
        return words.Make(new("end", does) { prefix, words.Yes }, async (parsed, cancellation) =>
        {
            RefuseKeyBefore(parsed);
            var keys = PrefixOf(parsed.GetRequiredValue(prefix));
            await words.ConfirmDeleteAsync(parsed, $"the earlier revisions of {KeysOf(keys)}", cancellation);
            return new StoreCommand.EndPolicy(keys);
        });
    }

    private Command Purge()
    {
        var (key, prefix) = (OptionalKey(), PrefixOption("Purge all keys with this prefix, including deleted keys."));
        const string does = "Delete the earlier revisions of a key or a prefix; current values are kept.";
        return words.Make(new("purge", does) { key, prefix, words.Yes }, async (parsed, cancellation) =>
        {
            RefuseKeyBefore(parsed);
            var (text, isPrefix) = KeyOrPrefix(parsed.GetValue(key), parsed.GetValue(prefix));
            if (isPrefix)
                await words.ConfirmDeleteAsync(parsed, $"the earlier revisions of {KeysOf(text)}", cancellation);
            return new StoreCommand.Purge(text, isPrefix);
        });
    }

    private Command Make(Command command, Func<ParseResult, StoreCommand> word) => words.Make(command, (parsed, _) =>
    {
        RefuseKeyBefore(parsed);
        return Task.FromResult(word(parsed));
    });

    /// <summary>
    /// Refuses a key that precedes the subcommand. The parser accepts 'history KEY purge --prefix P', and would ignore
    /// the key.
    /// </summary>
    private void RefuseKeyBefore(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (!command.Arguments.Contains(_shown) && parsed.GetResult(_shown) is { Tokens: [var key, ..] })
            throw CliException.Usage(
                $"'{Print.Visible(key.Value)}' is in the wrong place: write it after '{command.Name}'.");
    }
}
