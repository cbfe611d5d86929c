using System.Text.Json;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Store;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Backups;

/// <summary>'backup': every key with its value, media type, expiry and revision in one file.</summary>
internal sealed class Backup(Terminal terminal, StoreClient client, ServerChoice servers, BackupRequest options)
{
    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (Devices.IsStandardOutput(options.File) && terminal.OutputIsTerminal)
            throw CliException.Usage("A backup is not text: name a file, or redirect standard output to one.");
        await using var to = await Devices.OpenOutputAsync(terminal, options.File, cancellation);
        if (to is null) RefuseToReplace();
        var status = await StatusAsync(cancellation);
        if (status.RunsOlderRelease())
            throw CliException.Usage("The nodes run a release before 2.0: back them up with the kv of that release.");
        // The header is written last, and a pipe cannot be rewound.
        using var writer = new BackupWriter(to is null ? OutputFile.Create(options.File) : new PartFile(to));
        var source = new HttpBackupSource(terminal, client, servers, options.Rate);
        var copy = new BackupCopy(source, writer, client.Access.Application, terminal.Time);
        BackupHeader header;
        await using (var progress = new BulkProgress(terminal, "backup", Expected(status)))
        {
            progress.Every(null, () => (copy.Keys, copy.Keys));
            var cluster = Guid.TryParse(status.ClusterId, out var id) ? id : default;
            header = await CopyAsync(copy, source, cluster, cancellation);
        }
        if (to is null) RefuseToReplace(); // a file that came meanwhile
        Report(copy, header, writer.Complete(header, options.Replaces));
        if (header.IsSnapshot && status.Backup is not null) await TellClusterAsync(copy.Keys, cancellation);
        if (copy.Keys == 0 && client.Access.Application is not null)
            terminal.Error.WriteLine(await new ApplicationKeys(client, servers).HasNoKeysAsync(cancellation));
        return ExitCode.Ok;
    }

    private async Task<BackupHeader> CopyAsync(
        BackupCopy copy, HttpBackupSource source, Guid cluster, CancellationToken cancellation)
    {
        try
        {
            return await (options.IsKeyByKey
                ? copy.RunKeyByKeyAsync(cluster, source.ListAsync(cancellation), cancellation)
                : copy.RunAsync(cluster, cancellation));
        }
        catch (BackupFailedException e)
        {
            throw new CliException(ExitCode.Unavailable, $"{e.Message} Check 'kv doctor', and try again.");
        }
    }

    /// <returns>The number of keys; 0 if it is not known, as for one application.</returns>
    private long Expected(ClusterStatus status) => client.Access.Application is null
        ? status.Nodes.Max(node => node.Keys ?? 0) + (status.ApplicationKeys ?? 0)
        : 0;

    private void RefuseToReplace()
    {
        if (!options.Replaces && File.Exists(options.File))
            throw CliException.Usage($"'{options.File}' exists: name another file, or use --force to replace it.");
    }

    private async Task<ClusterStatus> StatusAsync(CancellationToken cancellation)
    {
        var reply = await client.SendAndCheckAsync(servers, new(HttpMethod.Get, "/_/cluster"), cancellation);
        return JsonSerializer.Deserialize(reply.Body.Span, StatusJson.Default.ClusterStatus)
            ?? throw new CliException(ExitCode.Internal, $"{reply.Server.Name} sent no status.");
    }

    /// <summary>
    /// Records the backup in the cluster's status. A failure is only a warning, since the file is complete.
    /// </summary>
    private async Task TellClusterAsync(long keys, CancellationToken cancellation)
    {
        try
        {
            var report = new KvRequest(HttpMethod.Post, $"/_/backup?keys={keys}") { RepeatedAs = Repetition.Read };
            await client.SendAndCheckAsync(servers, report, cancellation);
        }
        catch (CliException e)
        {
            Print.Warning(terminal, $"The status of the cluster will not show this backup: {e.Message}", options.Json);
        }
    }

    private void Report(BackupCopy copy, BackupHeader header, long bytes)
    {
        if (!header.IsSnapshot)
            terminal.Error.WriteLine(
                "This copy is not a snapshot, and does not count as the last backup: each key was read at a different "
                + "time.");
        var where = Devices.IsStandardOutput(options.File) ? "" : $" to {options.File}";
        if (options.Json)
            Print.Json(terminal.Out, json =>
            {
                json.WriteString("file", options.File);
                json.WriteNumber("keys", copy.Keys);
                json.WriteNumber("highestRevision", header.Totals.HighestRevision);
                json.WriteNumber("bytes", bytes);
                json.WriteBoolean("coversDeleted", copy.CoversDeleted);
                json.WriteBoolean("snapshot", header.IsSnapshot);
                if (header.IsSnapshot) json.WriteNumber("disputed", copy.Disputed);
            });
        else
            terminal.Error.WriteLine($"Backed up {Print.Count(copy.Keys, "key")}{where} ({bytes:N0} bytes).");
    }
}

/// <param name="Rate">The maximum keys per second; null to use the capacity that clients leave free.</param>
/// <param name="Replaces">Whether an existing file is replaced.</param>
/// <param name="IsKeyByKey">Whether the keys are listed, instead of read from a point-in-time snapshot.</param>
internal sealed record BackupRequest(string File, double? Rate, bool Replaces, bool IsKeyByKey, bool Json);
