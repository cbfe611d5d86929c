using System.CommandLine;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>The commands on the store as command lines.</summary>
internal sealed class StoreCommandLine(Terminal terminal)
{
    private readonly Argument<string> _key =
        new("key") { Description = "Any text up to 1 KiB." };

    private readonly Argument<string> _value = new("value")
    {
        Description = "Text, @file, @- for standard input, or @@text for text that begins with @.",
    };

    private readonly (ConditionOption Kind, Option<string?> Option)[] _conditions =
    [
        .. ConditionOption.All.Select(kind => (kind, new Option<string?>(kind.Flag)
        {
            Description = Sentence(kind.Help),
            HelpName = kind.Argument,
        })),
    ];

    private readonly Option<bool> _raw =
        new("--raw") { Description = "Write the bytes unchanged, without a trailing newline." };

    private readonly Option<bool> _ifAbsent =
        new("--if-absent") { Description = "Only if there is no such key." };

    private readonly Option<double?> _ttl = new("--ttl")
    {
        Description = "Seconds until the key expires, such as 60 or 1.5.",
        HelpName = "seconds",
        CustomParser = result => OptionParsing.TimeToLive(result),
    };

    private readonly Option<string?> _type = new("--type")
    {
        Description = "Media type to store with the value; application/json checks that it is JSON.",
        HelpName = "type",
    };

    private readonly Option<string?> _from = new("--from")
    {
        Description = "Only this key and higher ones.",
        HelpName = "key",
    };

    private readonly Option<string?> _to = new("--to")
    {
        Description = "Only keys below this one.",
        HelpName = "key",
    };

    private readonly Option<bool> _reverse = new("--reverse") { Description = "Begin with the highest key." };

    private readonly Option<bool> _yes = new("--yes", "-y") { Description = "Do not ask." };

    public IEnumerable<Command> All()
    {
        yield return Write("set", "Store a value.", OperationTable.Put);
        yield return Get();
        yield return Write("upd", "Replace a value that exists.", OperationTable.Put, Condition.Exists);
        yield return Delete();
        foreach (var row in OperationTable.All)
            if (row.Help is { } help)
                yield return Write(row.Name, Sentence(help), row);
        yield return Keys();
        foreach (var command in Folders()) yield return command;
        yield return Push();
        yield return Take();
        yield return Clear();
        yield return Count("incr", "Add to a number; an absent key counts as 0.", by => by);
        yield return Count("decr", "Subtract from a number.", by => -by);
        yield return Plain(
            "ttl", "Show the remaining time to live.", key => new StoreCommand.TimeToLive(key));
        yield return Touch();
        yield return Plain(
            "persist", "Remove the time to live.", key => StoreCommand.Write.Of(OperationTable.Touch, key));
        yield return GetMany();
        yield return SetMany();
        yield return Transact();
        yield return Watch();
    }

    private static string Sentence(string help) => $"{char.ToUpperInvariant(help[0])}{help[1..]}.";

    /// <summary>A command with the arguments and options that its operation takes.</summary>
    /// <param name="implied">The condition if none is given.</param>
    private Command Write(string name, string does, OperationInfo operation, Condition implied = default)
    {
        var command = new Command(name, does) { _key };
        if (operation.Has(Takes.Value)) command.Add(_value);
        foreach (var (_, option) in _conditions) command.Add(option);
        if (!operation.NeedsKey && implied == default) command.Add(_ifAbsent);
        if (operation.Has(Takes.Ttl)) command.Add(_ttl);
        if (operation.Has(Takes.Value)) command.Add(_type);
        if (operation.Returns == Returns.Value) command.Add(_raw);
        return Make(command, async (parsed, cancellation) =>
        {
            var condition = await ConditionAsync(parsed, cancellation) ?? implied;
            var content = operation.Has(Takes.Value)
                ? await Content.FromArgumentAsync(
                    parsed.GetRequiredValue(_value), parsed.GetValue(_type), terminal, cancellation)
                : null;
            var write = StoreCommand.Write.Of(
                operation, parsed.GetRequiredValue(_key), condition, content, ttl: parsed.GetValue(_ttl));
            return write with { Raw = parsed.GetValue(_raw) };
        });
    }

    private Command Delete()
    {
        var key = new Argument<string?>("key") { Description = _key.Description, Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string?>("--prefix")
        {
            Description = "All keys that begin with this, one by one: not atomically.",
            HelpName = "prefix",
        };
        var command = new Command("del", "Delete a key, a prefix or a range.") { key, prefix, _from, _to, _yes };
        foreach (var (_, option) in _conditions) command.Add(option);
        return Make(command, async (parsed, cancellation) =>
        {
            var (one, condition) = (parsed.GetValue(key), await ConditionAsync(parsed, cancellation));
            var (start, from, to) = (parsed.GetValue(prefix), parsed.GetValue(_from), parsed.GetValue(_to));
            if ((one is null) == ((start ?? from ?? to) is null))
                throw CliException.Usage("Name either one key, or several with --prefix, --from and --to.");
            if (one is not null) return StoreCommand.Write.Of(OperationTable.Delete, one, condition ?? default);
            if (condition is not null) throw CliException.Usage("A condition is for one key, not for a range.");
            if (start is "" or "*") throw CliException.Usage("The prefix is empty. 'kv clear' deletes every key.");
            var range = new KeyRange { Prefix = Prefix.Of(start ?? ""), From = from, To = to };
            if (FolderWalk.ProblemOfDelete(range) is { } problem) throw CliException.Usage(problem);
            var which = Clause("that begins with", range.Prefix) + Clause("from", from) + Clause("below", to);
            await ConfirmDeleteAsync(parsed, $"every key{which}", cancellation);
            return new StoreCommand.DeleteRange(range);
        });

        static string Clause(string words, string? key) => key is null or "" ? "" : $" {words} '{Print.Visible(key)}'";
    }

    private IEnumerable<Command> Folders()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "A folder, such as users/.",
            DefaultValueFactory = _ => "",
        };
        var separator = new Option<string?>("--separator")
        {
            Description = "What ends the name of a folder (default: a slash or a colon).",
            HelpName = "char",
        };
        var text = new Argument<string>("text") { Description = "A part of the name, in any case; not a pattern." };
        var limit = new Option<int?>("--limit")
        {
            Description = $"How many of the largest to show (default: {StoreCommand.Measure.Usual}).",
            HelpName = "count",
        };
        limit.RequireRange(1, int.MaxValue, "entries");
        yield return Make(new("ls", "List the keys and folders of one level.") { prefix, separator }, List);
        yield return Make(new("find", "Find keys by a part of their name.") { text, prefix }, List);
        yield return Make(
            new("du", "Show the largest folders and keys.") { prefix, separator, limit },
            (parsed, _) => Task.FromResult<StoreCommand>(
                new StoreCommand.Measure(Query(parsed), parsed.GetValue(limit) ?? StoreCommand.Measure.Usual)));

        Task<StoreCommand> List(ParseResult parsed, CancellationToken _) =>
            Task.FromResult<StoreCommand>(new StoreCommand.Folder(Query(parsed)));

        FolderQuery Query(ParseResult parsed) =>
            FolderQuery.Of(Prefix.Of(parsed.GetValue(prefix) ?? ""), parsed.GetValue(separator), parsed.GetValue(text));
    }

    /// <returns>Null if no option gives one.</returns>
    private async Task<Condition?> ConditionAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var flag = parsed.GetValue(_ifAbsent) ? _ifAbsent.Name : null;
        Condition? condition = flag is null ? null : Condition.Absent;
        foreach (var (kind, option) in _conditions)
        {
            if (parsed.GetValue(option) is not { } text) continue;
            if (flag is not null) throw CliException.Usage($"Use {flag} or {kind.Flag}, not both.");
            if (text == "@-" && parsed.GetValue(_value) == text)
                throw CliException.Usage($"Standard input cannot be both the value and that of {kind.Flag}.");
            (flag, condition) = (kind.Flag, kind.Parse(kind.TakesValue
                ? await Content.FromArgumentAsync(text, null, terminal, cancellation)
                : Content.Text(text)));
        }
        return condition;
    }

    private Command Get() => Make(
        new("get", "Show the value of a key.") { _key, _raw },
        (parsed, _) => Task.FromResult<StoreCommand>(
            new StoreCommand.Get(parsed.GetRequiredValue(_key), parsed.GetValue(_raw))));

    private Command Keys()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "Only keys that begin with this prefix.",
            DefaultValueFactory = _ => "",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = "The maximum number of keys to list (default: all).",
            HelpName = "count",
        };
        limit.RequireRange(1, int.MaxValue, "keys");
        var count = new Option<bool>("--count") { Description = "Show only the number of keys." };
        return Make(
            new("keys", "List keys in order.") { prefix, limit, _from, _to, _reverse, count }, (parsed, _) =>
            {
                var (range, most) = (RangeOf(parsed, prefix), parsed.GetValue(limit));
                if (!parsed.GetValue(count)) return Task.FromResult<StoreCommand>(new StoreCommand.Keys(range, most));
                return most is null
                    ? Task.FromResult<StoreCommand>(new StoreCommand.CountKeys(range))
                    : throw CliException.Usage("Use --count or --limit, not both.");
            });
    }

    private Command Push()
    {
        var prefix = new Argument<string>("prefix") { Description = "What the keys of the sequence begin with." };
        const string does = "Store a value under the next numbered key with a prefix, and show that key.";
        return Make(new("push", does) { prefix, _value, _ttl, _type }, async (parsed, cancellation) =>
        {
            var content = await Content.FromArgumentAsync(
                parsed.GetRequiredValue(_value), parsed.GetValue(_type), terminal, cancellation);
            return new StoreCommand.Push(StoreCommand.Write.Of(
                OperationTable.Put, parsed.GetRequiredValue(prefix), content: content, ttl: parsed.GetValue(_ttl)));
        });
    }

    private Command Take()
    {
        var prefix = new Argument<string>("prefix") { Description = "What the keys of the queue begin with." };
        return Make(
            new("take", "Delete the first key with a prefix, and show it.") { prefix, _from, _to, _reverse },
            (parsed, _) =>
            {
                // An unset shell variable would otherwise widen the range unnoticed.
                var json = ClientOptions.IsJson(parsed);
                if (parsed.GetValue(prefix) == "")
                    Print.Warning(
                        terminal, "The prefix is empty, so any key may be taken. If you mean that, write '*'.", json);
                foreach (var bound in new[] { _from, _to }.Where(bound => parsed.GetValue(bound) == ""))
                    Print.Warning(terminal, $"{bound.Name} is empty, so it does not limit which key is taken.", json);
                return Task.FromResult<StoreCommand>(
                    new StoreCommand.Take(RangeOf(parsed, prefix), parsed.GetRequiredValue(prefix).EndsWith('*')));
            });
    }

    /// <summary>The node checks the bounds.</summary>
    private KeyRange RangeOf(ParseResult parsed, Argument<string> prefix) => new()
    {
        Prefix = Prefix.Of(parsed.GetValue(prefix) ?? ""),
        From = parsed.GetValue(_from) is { Length: > 0 } from ? from : null,
        To = parsed.GetValue(_to) is { Length: > 0 } to ? to : null,
        Descending = parsed.GetValue(_reverse),
    };

    private Command Clear() => Make(new("clear", "Delete every key, atomically.") { _yes }, async (parsed, stop) =>
    {
        await ConfirmDeleteAsync(parsed, "every key", stop);
        return new StoreCommand.Clear();
    });

    private async Task ConfirmDeleteAsync(ParseResult parsed, string keys, CancellationToken cancellation)
    {
        if (parsed.GetValue(_yes)) return;
        if (!terminal.Interactive)
            throw CliException.Usage($"This deletes {keys}: without a terminal, confirm it with --yes.");
        var where = ClientOptions.ContextOf(parsed, terminal) is { } context ? $" in '{context}'" : "";
        if (ClientOptions.ApplicationIn(parsed) is { } name) where = $" of the application {name}{where}";
        if (!await terminal.ConfirmAsync($"Delete {keys}{where}?", cancellation))
            throw CliException.Usage("Nothing was deleted.");
    }

    private Command Count(string name, string does, Func<long, long> sign)
    {
        var by = new Argument<long>("by") { Description = "The amount.", DefaultValueFactory = _ => 1 };
        by.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "-9223372036854775808" }])
                result.AddError("This number does not fit: use an integer above -9223372036854775808.");
        });
        return Make(
            new(name, does) { _key, by }, (parsed, _) => Task.FromResult<StoreCommand>(StoreCommand.Write.Of(
                OperationTable.Increment, parsed.GetRequiredValue(_key), by: sign(parsed.GetValue(by)))));
    }

    private Command Plain(string name, string does, Func<string, StoreCommand> word) =>
        Make(
            new(name, does) { _key },
            (parsed, _) => Task.FromResult(word(parsed.GetRequiredValue(_key))));

    private Command Touch()
    {
        var seconds = new Argument<double>("seconds")
        {
            Description = "Seconds from now, such as 60 or 1.5.",
            CustomParser = result => OptionParsing.TimeToLive(result) ?? 0,
        };
        return Make(
            new("touch", "Set the time to live, from now; the value is kept.") { _key, seconds },
            (parsed, _) => Task.FromResult<StoreCommand>(StoreCommand.Write.Of(
                OperationTable.Touch, parsed.GetRequiredValue(_key), ttl: parsed.GetValue(seconds))));
    }

    private Command GetMany()
    {
        var keys = new Argument<string[]>("key")
        {
            Description = "Keys, each any text up to 1 KiB.",
            Arity = ArgumentArity.OneOrMore,
        };
        return Make(
            new("mget", "Show several values.") { keys },
            (parsed, _) => Task.FromResult<StoreCommand>(new StoreCommand.GetMany(parsed.GetRequiredValue(keys))));
    }

    private Command SetMany()
    {
        var pairs = new Argument<string[]>(StrayOptions.Pairs)
        {
            Description = "Alternating keys and values; values as in set.",
            Arity = ArgumentArity.OneOrMore,
        };
        const string does = "Store several values, each independently.";
        return Make(
            new("mset", does) { pairs }, async (parsed, cancellation) =>
            {
                var given = parsed.GetRequiredValue(pairs);
                if (given.Length % 2 != 0)
                    throw CliException.Usage("The last key has no value: alternate keys and values.");
                var all = new List<KeyValuePair<string, Content>>();
                foreach (var pair in given.Chunk(2))
                    all.Add(new(
                        pair[0], await Content.FromArgumentAsync(pair[1], null, terminal, cancellation)));
                return new StoreCommand.SetMany(all);
            });
    }

    private Command Transact()
    {
        var file = new Argument<string>("file")
        {
            Description = $"A file with JSON such as {TransactionOperation.Example}; - is standard input.",
            DefaultValueFactory = _ => "-",
        };
        const string does = "Compare keys, then read and change several atomically.";
        return Make(new("txn", does) { file }, async (parsed, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            if (path.StartsWith('{') && !File.Exists(path)) return StoreCommand.Transact.Of(Content.Text(path));
            if (path == "-" && terminal.Interactive)
                terminal.Error.WriteLine("(type the transaction as JSON, and end it with Ctrl-D)");
            return StoreCommand.Transact.Of(Content.Guess(path == "-"
                ? await Content.ReadInputAsync(terminal, cancellation, TransactionOperation.Longest)
                : FileValue.Read(path, TransactionOperation.Longest)));
        });
    }

    private Command Watch()
    {
        var prefix = new Argument<string>("prefix")
        {
            Description = "Only keys that begin with this prefix.",
            DefaultValueFactory = _ => "",
        };
        var keysOnly = new Option<bool>("--keys-only") { Description = "Omit the values." };
        var snapshot = new Option<bool>("--snapshot") { Description = "Begin with everything that exists." };
        var count = new Option<int?>("--count")
        {
            Description = "End after this many changes.",
            HelpName = "changes",
        };
        const string does = "Show changes as they happen, until Ctrl-C.";
        return Make(
            new("watch", does) { prefix, keysOnly, snapshot, count },
            (parsed, _) => Task.FromResult<StoreCommand>(new StoreCommand.Watch(
                Prefix.Of(parsed.GetValue(prefix) ?? ""), !parsed.GetValue(keysOnly), parsed.GetValue(snapshot),
                parsed.GetValue(count))));
    }

    /// <summary>A command that talks to servers: converts its arguments into a store command.</summary>
    private Command Make(
        Command command, Func<ParseResult, CancellationToken, Task<StoreCommand>> word)
    {
        var options = new ClientOptions();
        options.AddTo(command);
        command.Options.Add(ClientOptions.NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var wanted = await word(parsed, cancellation);
            var beside = ClientOptions.ValueIn<bool>(parsed, _raw.Name)
                ? terminal with { Error = Devices.ErrorBesideOutput(terminal) }
                : terminal;
            using var connection = options.Connect(parsed, beside);
            await new StoreCommandRunner(connection.Client, beside, ClientOptions.IsJson(parsed))
                .RunAsync(wanted, connection.Servers, cancellation);
            return ExitCode.Ok;
        });
        return command;
    }
}
