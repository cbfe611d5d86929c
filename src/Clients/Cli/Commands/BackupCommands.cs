using System.CommandLine;
using OrleansKv.Cli.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands 'backup', 'restore' and 'recover'.</summary>
internal static class BackupCommands
{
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
            Description = "Maximum keys read per second; each full 16 KiB of a value counts as one more key. "
                + "By default, the backup uses spare capacity.",
            HelpName = "keys",
        };
        rate.RequireRange(1, 10_000_000, "keys per second");
        var force = new Option<bool>("--force") { Description = "Overwrite the file if it exists." };
        var keyByKey = new Option<bool>("--key-by-key")
        {
            Description = "Read each key separately, if the nodes cannot take a snapshot. The copy is not of one "
                + "point in time, and may contain part of a transaction.",
        };
        var options = new ClientOptions(RetryPolicy.Patient(null).Deadline);
        const string does = "Write a point-in-time backup of all keys to a file.";
        var command = new Command("backup", does) { file, rate, force, keyByKey };
        options.AddTo(command);
        command.Options.Add(NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var chosen = new BackupRequest(
                parsed.GetRequiredValue(file), parsed.GetResult(rate) is null ? null : parsed.GetValue(rate),
                parsed.GetValue(force), parsed.GetValue(keyByKey), IsJson(parsed));
            var beside = Devices.KeepMessagesOut(terminal, chosen.File);
            using var connection = options.Connect(parsed, beside, RetryPolicy.Patient);
            return await new Backup(beside, connection.Client, connection.Servers, chosen).RunAsync(cancellation);
        });
        return command;
    }

    private static Command Restore(Terminal terminal)
    {
        var file = new Argument<string?>("file")
        {
            Description = "A file written by 'kv backup'; - is standard input.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Verify the whole file, and show its contents and what a restore would do.",
        };
        var rename = new Option<string?>("--as")
        {
            Description = "With --application: restore the application under this name.",
            HelpName = "name",
        };
        var abandon = new Option<bool>("--abandon")
        {
            Description = "Instead of restoring a file: end an unfinished restore, so that clients can write again.",
        };
        var some = new PartOptions();
        var options = new ClientOptions(RetryPolicy.Patient(null).Deadline);
        const string does = "Restore a backup into an empty cluster, or selected keys into a live one.";
        var command = new Command("restore", does)
        {
            file, dryRun, some.Key, some.Prefix, some.Replace, rename, abandon,
        };
        options.AddTo(command);
        command.Options.Add(NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var saved = ApplicationIn(parsed);
            var named = NameInCluster(saved, parsed.GetValue(rename));
            var part = some.Read(parsed, parsed.GetValue(dryRun));
            var path = parsed.GetValue(file);
            if (parsed.GetValue(abandon))
            {
                if (path is not null || part is not null || parsed.GetValue(dryRun) || named != saved)
                    throw CliException.Usage("--abandon takes no file, --key, --prefix, --as or --dry-run.");
                using var cluster = options.Connect(parsed, terminal, RetryPolicy.Patient);
                return await Backups.Restore.AbandonAsync(terminal, cluster.Client, cluster.Servers, cancellation);
            }
            if (path is null) throw CliException.Usage("Name the backup file to restore.");
            using var reader = await BackupInput.OpenAsync(terminal, path, cancellation);
            var contents = BackupContents.Verify(reader, saved, part, terminal.Time.GetUtcNow(), cancellation);
            var chosen = new RestoreOptions(contents, saved, IsJson(parsed));
            if (part is not null)
            {
                using var connection = options.Connect(parsed, terminal, RetryPolicy.Patient);
                using var client = connection.Client.For(named);
                return await new PartialRestore(terminal, client, connection.Servers, reader, chosen, part)
                    .RunAsync(cancellation);
            }
            if (!parsed.GetValue(dryRun)) return await WithAsync(RetryPolicy.Patient, r => r.RunAsync(cancellation));
            string outlook;
            try
            {
                outlook = await WithAsync(Brief, restore => restore.PredictAsync(cancellation));
            }
            catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
            {
                outlook = $"The cluster was not checked. {e.Message}"; // a backup can be verified without one
            }
            contents.Report(terminal.Out, outlook, chosen.Json);
            return ExitCode.Ok;

            async Task<T> WithAsync<T>(Func<double?, RetryPolicy> policy, Func<Restore, Task<T>> use)
            {
                using var connection = options.Connect(parsed, terminal, policy);
                using var client = connection.Client.For(named);
                return await use(new(terminal, client, connection.Servers, reader, chosen));
            }
        });
        return command;
    }

    /// <summary>The retry policy of a dry run, which does not wait for a cluster that is down.</summary>
    private static RetryPolicy Brief(double? seconds) =>
        new() { Deadline = TimeSpan.FromSeconds(seconds ?? 3), RefusedPatience = TimeSpan.Zero };

    private static string? NameInCluster(string? saved, string? renamed) =>
        renamed is null ? saved
        : saved is null ? throw CliException.Usage("--as renames one application: name it with --application.")
        : Applications.IsName(renamed) ? renamed
        : throw CliException.Usage($"--as is '{renamed}'. {Applications.NameRule}");

    private static Command Recover(Terminal terminal)
    {
        var folder = new Argument<string>("folder") { Description = "The data folder of a node that is not running." };
        var file = new Argument<string>("file") { Description = "The backup file to write, for 'kv restore'." };
        var accept = new Option<bool>(Recovery.Flag)
        {
            Description = "Required. Confirms that changes stored only on the lost disks are gone.",
        };
        const string does = "Create a backup from one surviving disk, after losing a majority.";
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

    /// <summary>The options that restore only some keys.</summary>
    private sealed class PartOptions
    {
        public Option<string?> Key { get; } =
            new("--key") { Description = "Restore only this key, if it is missing.", HelpName = "key" };

        public Option<string?> Prefix { get; } =
            new("--prefix") { Description = "Restore only the missing keys with this prefix.", HelpName = "prefix" };

        public Option<bool> Replace { get; } =
            new("--replace") { Description = "With --key or --prefix: also restore keys that have changed." };

        /// <returns>Null for a whole restore.</returns>
        public RestoredPart? Read(ParseResult parsed, bool isDryRun) =>
            (parsed.GetValue(Key), parsed.GetValue(Prefix), parsed.GetValue(Replace)) switch
            {
                (null, null, false) => null,
                (null, null, true) => throw CliException.Usage("--replace needs --key or --prefix."),
                ({ } key, null, var replaces) => new(key, IsPrefix: false, replaces, isDryRun),
                (null, "", _) => throw CliException.Usage("--prefix is empty. If you mean every key, write '*'."),
                // Reminders and streams must be restored after the grain states, which only a full restore ensures.
                (null, "*", _) when ApplicationIn(parsed) is not null =>
                    throw CliException.Usage("To restore a whole application, omit --prefix."),
                (null, { } prefix, var replaces) => new(Store.Prefix.Of(prefix), IsPrefix: true, replaces, isDryRun),
                _ => throw CliException.Usage("Use --key or --prefix, not both."),
            };
    }
}
