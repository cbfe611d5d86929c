using System.CommandLine;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands 'import' and 'export'.</summary>
internal static class BulkCommands
{
    public static IEnumerable<Command> All(Terminal terminal)
    {
        yield return Import(terminal);
        yield return Export(terminal);
    }

    private static Command Import(Terminal terminal)
    {
        var file = new Argument<string>("file")
        {
            Description = "JSON lines, CSV, .env, .properties, or JSON from etcd or Consul; - is standard input.",
        };
        var format = new Option<string>(BulkFormats.Option)
        {
            Description = "The format. By default the file's extension decides, and anything else is JSON.",
        }.AcceptOnlyFromAmong("json", "csv", "env", "properties");
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Show how the file is parsed, without storing anything.",
        };
        var ifAbsent = new Option<bool>("--if-absent") { Description = "Do not overwrite existing keys." };
        var acceptLoss = new Option<bool>(ImportOptions.AcceptLoss)
        {
            Description = "Also import entries that lose a part, such as a lease or flags.",
        };
        var options = new ClientOptions(RetryPolicy.Patient(null).Deadline);
        const string does = "Import keys from a file; an interrupted import resumes where it stopped.";
        var command = new Command("import", does) { file, format, dryRun, ifAbsent, acceptLoss };
        options.AddTo(command);
        command.Options.Add(ClientOptions.NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            using var connection = options.Connect(parsed, terminal, RetryPolicy.Patient);
            var name = parsed.GetRequiredValue(file);
            var chosen = parsed.GetValue(format) is { } given
                ? Enum.Parse<BulkFormat>(given, ignoreCase: true)
                : BulkFormats.Of(name);
            // A pipe, such as <(command), can be read once, like standard input.
            var pipe = Devices.OpenInput(terminal, name);
            return await new Import(
                pipe is null ? terminal : terminal with { OpenIn = () => pipe }, connection.Client, connection.Servers,
                pipe is null ? name : null,
                new(
                    chosen, parsed.GetValue(dryRun), parsed.GetValue(ifAbsent), parsed.GetValue(acceptLoss),
                    ClientOptions.IsJson(parsed)))
                .RunAsync(cancellation);
        });
        return command;
    }

    private static Command Export(Terminal terminal)
    {
        var file = new Argument<string>("file")
        {
            Description = "The file to write; - is standard output.",
            DefaultValueFactory = _ => "-",
        };
        var prefix = new Option<string?>("--prefix")
        {
            Description = "Only keys with this prefix; '*' means all keys outside the applications.",
            HelpName = "prefix",
        };
        var force = new Option<bool>("--force") { Description = "Overwrite the file if it exists." };
        var keyByKey = new Option<bool>("--key-by-key")
        {
            Description = "Read each key separately, instead of a snapshot. Needs no temporary file, but may export "
                + "part of a transaction.",
        };
        var options = new ClientOptions();
        var command = new Command("export", "Export keys as JSON lines.") { file, prefix, force, keyByKey };
        options.AddTo(command);
        command.Options.Add(ClientOptions.NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var name = parsed.GetRequiredValue(file);
            var beside = Devices.KeepMessagesOut(terminal, name);
            using var connection = options.Connect(parsed, beside);
            var wanted = new ExportOptions(
                parsed.GetValue(prefix) is { Length: > 0 } keys ? Store.Prefix.Of(keys) : null,
                parsed.GetValue(force), ClientOptions.IsJson(parsed), IsSnapshot: !parsed.GetValue(keyByKey));
            return await new Export(beside, connection.Client, connection.Servers, name, wanted).RunAsync(cancellation);
        });
        return command;
    }
}
