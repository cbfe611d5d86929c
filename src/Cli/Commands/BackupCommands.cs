using System.CommandLine;
using OrleansKv.Cli.Backups;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>backup, restore and recover.</summary>
internal static class BackupCommands
{
    /// <summary>About half of what three nodes on two cores can be read at.</summary>
    private const double DefaultRate = 2000;

    public static IEnumerable<Command> All(Terminal terminal)
    {
        yield return Backup(terminal);
        yield return Restore(terminal);
        yield return Recover(terminal);
    }

    private static Command Backup(Terminal terminal)
    {
        var file = new Argument<string>("file") { Description = "The file to write; - is standard output." };
        var rate = new Option<double>("--rate")
        {
            Description = $"The most keys to read per second (default {DefaultRate:0}); each full 16 KiB of a value "
                + "counts as one more.",
            HelpName = "keys",
            DefaultValueFactory = _ => DefaultRate,
        };
        rate.RequireRange(1, 10_000_000, "keys per second");
        var force = new Option<bool>("--force") { Description = "Replace the file if it exists." };
        var options = new ClientOptions(RetryPolicy.Patient(null).Deadline);
        const string does = "Write every key with its value, type, expiry and revision to one compressed file.";
        var command = new Command("backup", does) { file, rate, force };
        options.AddTo(command);
        command.Options.Add(NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            using var connection = options.Connect(parsed, terminal, RetryPolicy.Patient);
            var chosen = new BackupOptions(
                parsed.GetRequiredValue(file), parsed.GetValue(rate), parsed.GetValue(force),
                IsJson(parsed));
            return await new Backup(terminal, connection.Client, connection.Servers, chosen).RunAsync(cancellation);
        });
        return command;
    }

    private static Command Restore(Terminal terminal)
    {
        var file = new Argument<string>("file")
        {
            Description = "A file that 'kv backup' has written; - is standard input.",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Only verify the file completely, and show what it holds.",
        };
        var options = new ClientOptions(RetryPolicy.Patient(null).Deadline);
        const string does = "Restore a backup into an empty cluster; an interrupted restore resumes where it stopped.";
        var command = new Command("restore", does) { file, dryRun };
        options.AddTo(command);
        command.Options.Add(NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var (name, json) = (parsed.GetRequiredValue(file), IsJson(parsed));
            using var reader = await BackupReader.OpenAsync(terminal, name, cancellation);
            var expired = Verification.Verify(reader, terminal.Time.GetUtcNow(), cancellation);
            if (parsed.GetValue(dryRun))
            {
                Verification.Report(terminal, reader.Header, expired, json);
                return ExitCode.Ok;
            }
            using var connection = options.Connect(parsed, terminal, RetryPolicy.Patient);
            return await new Restore(terminal, connection.Client, connection.Servers, name, reader, json)
                .RunAsync(cancellation);
        });
        return command;
    }

    private static Command Recover(Terminal terminal)
    {
        var folder = new Argument<string>("folder") { Description = "The data folder of a node that is not running." };
        var file = new Argument<string>("file") { Description = "The backup file to write, for 'kv restore'." };
        var accept = new Option<bool>(Recovery.Flag)
        {
            Description = "Required: changes that only the lost disks had are gone.",
        };
        const string does = "After the loss of a majority of the disks, save what one surviving data folder holds.";
        var command = new Command("recover", does) { folder, file, accept, NewJson() };
        command.SetAction((parsed, cancellation) =>
        {
            var (from, to) = (parsed.GetRequiredValue(folder), parsed.GetRequiredValue(file));
            if (!parsed.GetValue(accept)) throw Recovery.NotAccepted(from, to);
            return new Recovery(terminal, Home.Of(terminal), from, to, IsJson(parsed))
                .RunAsync(cancellation);
        });
        return command;
    }
}
