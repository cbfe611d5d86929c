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

    public IEnumerable<Command> All()
    {
        yield return Write("set", "Store a value.", OperationTable.Put);
        yield return Get();
        yield return Write("upd", "Replace a value that exists.", OperationTable.Put, Condition.Exists);
        yield return Write("del", "Delete a key.", OperationTable.Delete);
        foreach (var row in OperationTable.All)
            if (row.Help is { } help)
                yield return Write(row.Name, Sentence(help), row);
        yield return Keys();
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
                return Task.FromResult<StoreCommand>(new StoreCommand.Take(RangeOf(parsed, prefix)));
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

    private Command Clear()
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask." };
        const string does = "Delete every key, atomically.";
        return Make(new("clear", does) { yes }, async (parsed, cancellation) =>
        {
            if (!parsed.GetValue(yes) && !terminal.Interactive)
                throw CliException.Usage("This deletes every key: without a terminal, confirm it with --yes.");
            var where = ClientOptions.ContextOf(parsed, terminal) is { } context ? $" in '{context}'" : "";
            if (ClientOptions.ApplicationIn(parsed) is { } name) where = $" of the application {name}{where}";
            if (!parsed.GetValue(yes) && !await terminal.ConfirmAsync($"Delete every key{where}?", cancellation))
                throw CliException.Usage("Nothing was deleted.");
            return new StoreCommand.Clear();
        });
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
        var pairs = new Argument<string[]>("key value")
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
