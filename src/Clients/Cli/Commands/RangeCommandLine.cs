using System.CommandLine;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands that act on a prefix or a range of keys.</summary>
internal sealed class RangeCommandLine(StoreWords words)
{
    public Command Delete()
    {
        var key = new Argument<string?>("key") { Description = words.Key.Description, Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string?>("--prefix")
        {
            Description = "Delete all keys with this prefix, one by one (not atomically).",
            HelpName = "prefix",
        };
        const string does = "Delete a key, a prefix or a range.";
        var command = new Command("del", does) { key, prefix, words.From, words.To, words.Yes };
        foreach (var (_, option) in words.Conditions) command.Add(option);
        return words.Make(command, async (parsed, cancellation) =>
        {
            var (one, condition) = (parsed.GetValue(key), await words.ConditionAsync(parsed, cancellation));
            var (start, from, to) = (parsed.GetValue(prefix), parsed.GetValue(words.From), parsed.GetValue(words.To));
            if ((one is null) == ((start ?? from ?? to) is null))
                throw CliException.Usage("Name either one key, or several with --prefix, --from and --to.");
            if (one is not null) return StoreCommand.Write.Of(OperationTable.Delete, one, condition ?? default);
            if (condition is not null) throw CliException.Usage("A condition is for one key, not for a range.");
            if (start is "" or "*") throw CliException.Usage("The prefix is empty. 'kv clear' deletes every key.");
            var range = new KeyRange { Prefix = Prefix.Of(start ?? ""), From = from, To = to };
            if (FolderWalk.ProblemOfDelete(range) is { } problem) throw CliException.Usage(problem);
            var which = Clause("that begins with", range.Prefix) + Clause("from", from) + Clause("below", to);
            await words.ConfirmDeleteAsync(parsed, $"every key{which}", cancellation);
            return new StoreCommand.DeleteRange(range);
        });

        static string Clause(string text, string? key) => key is null or "" ? "" : $" {text} '{Print.Visible(key)}'";
    }

    public IEnumerable<Command> Folders()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "A folder, such as users/.",
            DefaultValueFactory = _ => "",
        };
        var separator = new Option<string?>("--separator")
        {
            Description = "The character that separates folders (default: a slash or a colon).",
            HelpName = "char",
        };
        var text = new Argument<string>("text")
        {
            Description = "The text to search for (case-insensitive, no wildcards).",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = $"The number of entries to show (default: {StoreCommand.Measure.Usual}).",
            HelpName = "count",
        };
        limit.RequireRange(1, int.MaxValue, "entries");
        yield return words.Make(new("ls", "List the keys and subfolders in a folder.") { prefix, separator }, List);
        yield return words.Make(new("find", "Find keys whose names contain the given text.") { text, prefix }, List);
        yield return words.Make(
            new("du", "Show the largest folders and keys.") { prefix, separator, limit },
            (parsed, _) => Task.FromResult<StoreCommand>(
                new StoreCommand.Measure(Query(parsed), parsed.GetValue(limit) ?? StoreCommand.Measure.Usual)));

        Task<StoreCommand> List(ParseResult parsed, CancellationToken _) =>
            Task.FromResult<StoreCommand>(new StoreCommand.Folder(Query(parsed)));

        FolderQuery Query(ParseResult parsed) =>
            FolderQuery.Of(Prefix.Of(parsed.GetValue(prefix) ?? ""), parsed.GetValue(separator), parsed.GetValue(text));
    }

    public Command Keys()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "Only keys with this prefix.",
            DefaultValueFactory = _ => "",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = "The maximum number of keys to list (default: all).",
            HelpName = "count",
        };
        limit.RequireRange(1, int.MaxValue, "keys");
        var count = new Option<bool>("--count") { Description = "Show only the number of keys." };
        var snapshot = new Option<bool>("--snapshot")
        {
            Description = "Read all keys at one instant, with whole transactions.",
        };
        return words.Make(
            new("keys", "List keys in order.") { prefix, limit, words.From, words.To, words.Reverse, count, snapshot },
            (parsed, _) =>
            {
                var (range, most) = (RangeOf(parsed, prefix), parsed.GetValue(limit));
                if (parsed.GetValue(snapshot)) range = range with { Consistency = Consistency.Snapshot };
                if (!parsed.GetValue(count)) return Task.FromResult<StoreCommand>(new StoreCommand.Keys(range, most));
                if (range.Descending) throw CliException.Usage("Use --count or --reverse, not both.");
                return most is null
                    ? Task.FromResult<StoreCommand>(new StoreCommand.CountKeys(range))
                    : throw CliException.Usage("Use --count or --limit, not both.");
            });
    }

    public Command Take()
    {
        var prefix = new Argument<string>("prefix") { Description = "The queue's key prefix." };
        const string does = "Delete the first key of a queue without a lease, and show it.";
        return words.Make(
            new("take", does) { prefix, words.From, words.To, words.Reverse },
            (parsed, _) =>
            {
                // An unset shell variable would otherwise widen the range unnoticed.
                if (parsed.GetValue(prefix) == "")
                    throw CliException.Usage("The prefix is empty. If you mean any key, write '*'.");
                if (Array.Find([words.From, words.To], bound => parsed.GetValue(bound) == "") is { } empty)
                    throw CliException.Usage($"{empty.Name} is empty: name a key, or omit the bound.");
                return Task.FromResult<StoreCommand>(
                    new StoreCommand.Take(RangeOf(parsed, prefix), parsed.GetRequiredValue(prefix).EndsWith('*')));
            });
    }

    /// <summary>Builds the key range from the arguments. Validating its bounds is left to the node.</summary>
    private KeyRange RangeOf(ParseResult parsed, Argument<string> prefix) => new()
    {
        Prefix = Prefix.Of(parsed.GetValue(prefix) ?? ""),
        From = parsed.GetValue(words.From) is { Length: > 0 } from ? from : null,
        To = parsed.GetValue(words.To) is { Length: > 0 } to ? to : null,
        Descending = parsed.GetValue(words.Reverse),
    };

    public Command Clear() => words.Make(
        new("clear", "Delete every key, atomically.") { words.Yes }, async (parsed, stop) =>
        {
            await words.ConfirmDeleteAsync(parsed, "every key", stop);
            return new StoreCommand.Clear();
        });

    public Command Watch()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "Only keys with this prefix.",
            DefaultValueFactory = _ => "",
        };
        var keysOnly = new Option<bool>("--keys-only") { Description = "Omit the values." };
        var snapshot = new Option<bool>("--snapshot") { Description = "Show all existing keys first." };
        var count = new Option<int?>("--count")
        {
            Description = "Exit after this many changes.",
            HelpName = "changes",
        };
        count.RequireRange(1, int.MaxValue, "changes");
        var history = new Option<bool>("--history")
        {
            Description = "Show every retained revision, and report missing revisions as gaps.",
        };
        var skipRenewals = new Option<bool>("--skip-renewals")
        {
            Description = "Skip changes that leave the value as last shown, such as a touch.",
        };
        const string does = "Show changes as they happen, until Ctrl-C.";
        return words.Make(
            new("watch", does) { prefix, keysOnly, snapshot, history, skipRenewals, count },
            (parsed, _) => Task.FromResult<StoreCommand>(new StoreCommand.Watch(
                Prefix.Of(parsed.GetValue(prefix) ?? ""), !parsed.GetValue(keysOnly), parsed.GetValue(snapshot),
                parsed.GetValue(count))
            {
                WithHistory = parsed.GetValue(history),
                SkipRenewals = parsed.GetValue(skipRenewals),
            }));
    }
}
