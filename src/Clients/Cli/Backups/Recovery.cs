using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Backups;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// 'recover': after the loss of a majority of the disks, writes what one surviving data folder holds to a backup file,
/// and says how to make a new cluster of it. The node program reads the folder.
/// </summary>
internal sealed class Recovery(Terminal terminal, Home home, string folder, string file, bool json)
{
    public const string Flag = "--i-accept-data-loss";

    private const string Risks =
        "Changes that only the lost disks had are missing. Changes that were never acknowledged may appear.";

    private long _keys;

    /// <summary>Creates the error that explains the risks of a recovery when <see cref="Flag"/> is missing.</summary>
    public static CliException NotAccepted(string folder, string file) => CliException.Usage(
        "A recovery is only for the loss of a majority of the disks. " + Risks + " If a majority of the nodes can be "
        + "started, start them: nothing is lost then. To recover anyway: "
        + $"kv recover {folder} {file} {Flag}");

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (Devices.IsStandardOutput(file) || Devices.Has(file))
            throw CliException.Usage("A recovery is written to a file: name one.");
        if (Directory.Exists(file)) throw CliException.Usage($"'{file}' is a folder: name a file in it.");
        if (File.Exists(file))
            throw CliException.Usage(
                $"'{file}' exists. If an earlier recovery wrote it, it is complete: 'kv restore {file}' is next. "
                + "Otherwise name another file.");
        if (!File.Exists(home.ConfigurationPath))
            throw CliException.Usage(
                $"There is no cluster file {home.ConfigurationPath}: set KV_HOME to the folder that has it.");
        Report(await ReadAsync(cancellation));
        return ExitCode.Ok;
    }

    private async Task<RecoveryReport> ReadAsync(CancellationToken cancellation)
    {
        var start = NodeLauncher.Of(terminal, home).Recovery(Path.GetFullPath(folder), Path.GetFullPath(file));
        using var process = Process.Start(start) ?? throw new InvalidOperationException("The node did not start.");
        await using var stop = cancellation.Register(() => Signal.Send(process.Id, Signal.Terminate));
        var problem = process.StandardError.ReadToEndAsync(CancellationToken.None);
        RecoveryReport? last = null;
        var first = await NextAsync(process);
        await using (var progress = new BulkProgress(terminal, "recover", first?.Total ?? 0))
        {
            if (terminal.ErrorIsTerminal) progress.Every(null, () => (_keys, _keys));
            for (var next = first; next is not null; next = await NextAsync(process)) _keys = (last = next).Keys;
        }
        await process.WaitForExitAsync(CancellationToken.None);
        cancellation.ThrowIfCancellationRequested();
        return process.ExitCode == 0 && last is { Bytes: not null }
            ? last
            : throw new CliException(ExitCode.ConditionFailed, $"Nothing was recovered: {(await problem).Trim()}");
    }

    private static async Task<RecoveryReport?> NextAsync(Process process) =>
        await process.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line
            ? JsonSerializer.Deserialize(line, RecoveryJson.Default.RecoveryReport)
            : null;

    private void Report(RecoveryReport done)
    {
        if (json)
        {
            Print.Json(terminal.Out, writer =>
            {
                writer.WriteString("file", file);
                writer.WriteNumber("keys", done.Keys);
                writer.WriteNumber("unreadable", done.Unreadable);
                writer.WriteNumber("locks", done.Locks);
                writer.WriteString("loss", done.Loss);
                if (done.Warning is { } stale) writer.WriteString("warning", stale);
                writer.WriteNumber("bytes", done.Bytes!.Value);
            });
            return;
        }
        var to = terminal.Out;
        to.WriteLine(
            $"Recovered {Print.Count(done.Keys, "key")} from {folder} to {file} ({done.Bytes:N0} bytes). {Risks}");
        if (done.Loss is { } loss) to.WriteLine($"The store is damaged: {loss.TrimEnd('.')}.");
        if (done.Warning is { } warning) terminal.Error.WriteLine($"warning: {warning}");
        if (done.Unreadable > 0) to.WriteLine(Unreadable(done));
        if (done.Locks > 0)
            to.WriteLine(
                $"Transactions had locked {Print.Count(done.Locks, "key")}: the file may hold only parts of them.");
        to.WriteLine();
        to.WriteLine("Next, make a new cluster. Each step can be repeated after an interruption:");
        to.WriteLine();
        foreach (var step in Steps()) to.WriteLine($"    {step}");
    }

    private static string Unreadable(RecoveryReport done)
    {
        var known = string.Join("', '", done.UnreadableKeys ?? []);
        var names = known.Length > 0 ? $", among them '{known}'" : "";
        return $"{Print.Count(done.Unreadable, "key")} could not be read{names}. Some may have been deleted before.";
    }

    /// <summary>
    /// Returns the steps for creating a new cluster: exact commands if the recovered folder belongs to the local
    /// cluster, and otherwise instructions for each machine.
    /// </summary>
    private IEnumerable<string> Steps()
    {
        var data = home.Cluster().Nodes.Keys.Select(home.DataFolder).Where(Directory.Exists).ToArray();
        if (data.Contains(Path.GetFullPath(folder)))
            return ["kv down", .. data.Select(MoveAway), "kv up --detach", $"kv restore {file}"];
        return
        [
            "1. On every machine: stop the node, and move its data folder away. Keep the folder for now.",
            "2. On every machine: start the node with an empty data folder.",
            $"3. Here: kv restore {file}",
        ];
    }

    private static string MoveAway(string data) => $"mv {data} {Home.FreeName($"{data}.lost")}";
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RecoveryReport))]
internal sealed partial class RecoveryJson : JsonSerializerContext;
