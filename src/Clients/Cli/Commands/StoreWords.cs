using System.CommandLine;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>The arguments and options that the commands on the store share, and how such a command runs.</summary>
internal sealed class StoreWords(Terminal terminal)
{
    public const string ValueForms = "A value is text, @file, or @- for standard input.";

    public Argument<string> Key { get; } =
        new("key") { Description = "Any text up to 1 KiB." };

    public Argument<string> Value { get; } = new("value")
    {
        Description = "Text, @file, @- for standard input, or @@text for text that begins with @.",
    };

    public (ConditionOption Kind, Option<string?> Option)[] Conditions { get; } =
    [
        .. ConditionOption.All.Select(kind => (kind, new Option<string?>(kind.Flag)
        {
            Description = Sentence(kind.Help),
            HelpName = kind.Argument,
        })),
    ];

    public Option<bool> Raw { get; } =
        new("--raw") { Description = "Write the bytes unchanged, even to a terminal." };

    public Option<bool> IfAbsent { get; } =
        new("--if-absent") { Description = "Only if the key does not exist." };

    public Option<double?> Ttl { get; } = new("--ttl")
    {
        Description = "Seconds until the key expires, such as 60 or 1.5.",
        HelpName = "seconds",
        CustomParser = result => OptionParsing.TimeToLive(result),
    };

    public Option<string?> Type { get; } = new("--type")
    {
        Description = "The value's media type; with application/json, the value is validated.",
        HelpName = "type",
    };

    public Option<string?> From { get; } = new("--from")
    {
        Description = "The lower bound of the key range (inclusive).",
        HelpName = "key",
    };

    public Option<string?> To { get; } = new("--to")
    {
        Description = "The upper bound of the key range (exclusive).",
        HelpName = "key",
    };

    public Option<bool> Reverse { get; } = new("--reverse") { Description = "Use descending key order." };

    public Option<bool> Yes { get; } = new("--yes", "-y") { Description = "Do not ask for confirmation." };

    public static string Sentence(string help) => $"{char.ToUpperInvariant(help[0])}{help[1..]}.";

    public Task<Content> ContentAsync(ParseResult parsed, string argument, CancellationToken cancellation) =>
        Content.FromArgumentAsync(argument, parsed.GetValue(Type), terminal, cancellation);

    /// <returns>The write condition that the options specify; null if there is none.</returns>
    public async Task<Condition?> ConditionAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var flag = parsed.GetValue(IfAbsent) ? IfAbsent.Name : null;
        Condition? condition = flag is null ? null : Condition.Absent;
        foreach (var (kind, option) in Conditions)
        {
            if (parsed.GetValue(option) is not { } text) continue;
            if (flag is not null) throw CliException.Usage($"Use {flag} or {kind.Flag}, not both.");
            if (text == "@-" && parsed.GetValue(Value) == text)
                throw CliException.Usage($"Standard input cannot be both the value and that of {kind.Flag}.");
            (flag, condition) = (kind.Flag, kind.Parse(kind.TakesValue
                ? await Content.FromArgumentAsync(text, null, terminal, cancellation)
                : Content.Text(text)));
        }
        return condition;
    }

    public async Task ConfirmDeleteAsync(ParseResult parsed, string keys, CancellationToken cancellation)
    {
        if (parsed.GetValue(Yes)) return;
        if (!terminal.Interactive)
            throw CliException.Usage($"This deletes {keys}: without a terminal, confirm it with --yes.");
        var where = ClientOptions.ContextOf(parsed, terminal) is { } context ? $" in '{context}'" : "";
        if (ClientOptions.ApplicationIn(parsed) is { } name) where = $" of the application {name}{where}";
        if (!await terminal.ConfirmAsync($"Delete {keys}{where}?", cancellation))
            throw CliException.Usage("Nothing was deleted.");
    }

    /// <summary>
    /// Gives a command the client options, and an action that converts its arguments to a store command and runs it.
    /// </summary>
    public Command Make(
        Command command, Func<ParseResult, CancellationToken, Task<StoreCommand>> word)
    {
        var options = new ClientOptions();
        options.AddTo(command);
        command.Options.Add(ClientOptions.NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var wanted = await word(parsed, cancellation);
            var beside = ClientOptions.ValueIn<bool>(parsed, Raw.Name)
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
