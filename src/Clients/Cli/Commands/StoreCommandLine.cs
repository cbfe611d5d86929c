using System.CommandLine;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands that read and change keys, in the order in which the help lists them.</summary>
internal sealed class StoreCommandLine(Terminal terminal, StoreWords words)
{
    public IEnumerable<Command> All()
    {
        var ranges = new RangeCommandLine(words);
        yield return Write("set", "Store a value.", OperationTable.Put);
        yield return Get();
        yield return Write(
            "upd", "Replace a value, keeping its expiry and type.", OperationTable.Put, isUpdate: true);
        yield return ranges.Delete();
        foreach (var row in OperationTable.All)
            if (row.Help is { } help)
                yield return Write(row.Name, StoreWords.Sentence(help), row);
        yield return ranges.Keys();
        foreach (var command in ranges.Folders()) yield return command;
        yield return Push();
        yield return ranges.Take();
        yield return ranges.Clear();
        yield return Count("incr", "Increment a number; an absent key counts as 0.", by => by);
        yield return Count("decr", "Decrement a number.", by => -by);
        yield return Plain(
            "ttl", "Show the remaining time to live.", key => new StoreCommand.TimeToLive(key));
        yield return Touch();
        yield return Plain(
            "persist", "Remove the time to live.", key => StoreCommand.Write.Of(OperationTable.Touch, key));
        yield return GetMany();
        yield return SetMany();
        yield return Transact();
        yield return ranges.Watch();
        var histories = new HistoryCommandLine(terminal, words);
        yield return histories.History();
        yield return histories.Revert();
    }

    /// <summary>
    /// Defines a command that changes one key, with the arguments and options that its operation takes.
    /// </summary>
    /// <param name="isUpdate">Whether the key must exist, and keeps what the options do not replace.</param>
    private Command Write(string name, string does, OperationInfo operation, bool isUpdate = false)
    {
        var command = new Command(name, does) { words.Key };
        if (operation.Has(Takes.Value)) command.Add(words.Value);
        foreach (var (_, option) in words.Conditions) command.Add(option);
        if (!operation.NeedsKey && !isUpdate) command.Add(words.IfAbsent);
        if (operation.Has(Takes.Ttl)) command.Add(words.Ttl);
        if (operation.Has(Takes.Value)) command.Add(words.Type);
        if (operation.Returns == Returns.Value) command.Add(words.Raw);
        return words.Make(command, async (parsed, cancellation) =>
        {
            var condition = await words.ConditionAsync(parsed, cancellation) ?? (isUpdate ? Condition.Exists : default);
            var content = operation.Has(Takes.Value)
                ? await words.ContentAsync(parsed, parsed.GetRequiredValue(words.Value), cancellation)
                : null;
            var write = StoreCommand.Write.Of(
                operation, parsed.GetRequiredValue(words.Key), condition, content, ttl: parsed.GetValue(words.Ttl));
            if (isUpdate) return new StoreCommand.Update(write, parsed.GetValue(words.Type) is null ? content : null);
            return write with { Raw = parsed.GetValue(words.Raw) };
        });
    }

    private Command Get()
    {
        var revision = new Option<long?>("--revision")
        {
            Description = "Read this revision from the key's history.",
            HelpName = "revision",
        };
        revision.RequireRevision();
        var settled = new Option<bool>("--settled")
        {
            Description = "First settle any earlier changes whose outcome is unknown.",
        };
        return words.Make(
            new("get", "Show the value of a key.") { words.Key, words.Raw, revision, settled },
            (parsed, _) => Task.FromResult<StoreCommand>(
                new StoreCommand.Get(parsed.GetRequiredValue(words.Key), parsed.GetValue(words.Raw))
                {
                    Revision = parsed.GetValue(revision),
                    Consistency = parsed.GetValue(settled) ? Consistency.Settled : Consistency.Linearizable,
                }));
    }

    private Command Push()
    {
        var prefix = new Argument<string>("prefix") { Description = "The key prefix of the queue or sequence." };
        const string does = "Add a value to a queue or sequence, and show its key.";
        var delay = QueueCommands.NewDelay();
        var command = new Command("push", does) { prefix, words.Value, delay, words.Ttl, words.Type };
        return words.Make(command, async (parsed, cancellation) =>
        {
            var content = await words.ContentAsync(parsed, parsed.GetRequiredValue(words.Value), cancellation);
            var put = StoreCommand.Write.Of(
                OperationTable.Put, parsed.GetRequiredValue(prefix), content: content, ttl: parsed.GetValue(words.Ttl));
            var change = put.Change with { Delay = QueueCommands.TimeOf(parsed, delay) ?? TimeSpan.Zero };
            return new StoreCommand.Push(put with { Change = change });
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
        return words.Make(
            new(name, does) { words.Key, by }, (parsed, _) => Task.FromResult<StoreCommand>(StoreCommand.Write.Of(
                OperationTable.Increment, parsed.GetRequiredValue(words.Key), by: sign(parsed.GetValue(by)))));
    }

    private Command Plain(string name, string does, Func<string, StoreCommand> word) =>
        words.Make(
            new(name, does) { words.Key },
            (parsed, _) => Task.FromResult(word(parsed.GetRequiredValue(words.Key))));

    private Command Touch()
    {
        var seconds = new Argument<double>("seconds")
        {
            Description = "Seconds from now, such as 60 or 1.5.",
            CustomParser = result => OptionParsing.TimeToLive(result) ?? 0,
        };
        return words.Make(
            new("touch", "Set a new time to live without changing the value.") { words.Key, seconds },
            (parsed, _) => Task.FromResult<StoreCommand>(StoreCommand.Write.Of(
                OperationTable.Touch, parsed.GetRequiredValue(words.Key), ttl: parsed.GetValue(seconds))));
    }

    private Command GetMany()
    {
        var keys = new Argument<string[]>("key")
        {
            Description = "Keys, each any text up to 1 KiB.",
            Arity = ArgumentArity.OneOrMore,
        };
        return words.Make(
            new("mget", "Show several values.") { keys },
            (parsed, _) => Task.FromResult<StoreCommand>(new StoreCommand.GetMany(parsed.GetRequiredValue(keys))));
    }

    private Command SetMany()
    {
        var pairs = new Argument<string[]>(StrayOptions.Pairs)
        {
            Description = "Alternating keys and values. Values take the same forms as in 'kv set'.",
            Arity = ArgumentArity.OneOrMore,
        };
        const string does = "Store several values, not atomically.";
        return words.Make(
            new("mset", does) { pairs }, async (parsed, cancellation) =>
            {
                var given = parsed.GetRequiredValue(pairs);
                if (given.Length % 2 != 0)
                    throw CliException.Usage(
                        $"The last key has no value: alternate keys and values. {StoreWords.ValueForms}");
                var all = new List<KeyValuePair<string, Content>>();
                foreach (var pair in given.Chunk(2))
                    all.Add(new(pair[0], await words.ContentAsync(parsed, pair[1], cancellation)));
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
        const string does = "Run a transaction: check conditions, then read and write atomically.";
        return words.Make(new("txn", does) { file }, async (parsed, cancellation) =>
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
}
