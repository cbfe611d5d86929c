using System.Buffers;
using System.Text.Json;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// 'backup': every key with its value, media type, expiry and revision in one file. Each key is read linearizably;
/// the backup as a whole is not a snapshot.
/// </summary>
internal sealed class Backup(Terminal terminal, StoreClient client, ServerChoice servers, BackupOptions options)
{
    /// <summary>Keys in one page; fewer where the rate is low, so that no page is a burst of more than 0.2 s.</summary>
    private const int PageKeys = 200;

    private readonly Throttle _pace = new(options.Rate, terminal.Time);
    private BackupTotals _totals;
    private int _version = 1;

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (Devices.IsStandardOutput(options.File) && terminal.OutputIsTerminal)
            throw CliException.Usage("A backup is not text: name a file, or redirect standard output to one.");
        await using var to = await Devices.OpenOutputAsync(terminal, options.File, cancellation);
        if (to is null) RefuseToReplace();
        var started = terminal.Time.GetUtcNow();
        var status = await StatusAsync(cancellation);
        // The header is written last, and a pipe cannot be rewound.
        using var writer = new BackupWriter(to is null ? new PartFile(options.File) : new PartFile(to));
        await using (var progress = new BulkProgress(terminal, "backup", status.Nodes.Max(node => node.Keys ?? 0)))
        {
            if (terminal.ErrorIsTerminal) progress.Every(null, () => (_totals.Keys, _totals.Keys));
            var named = client.Access.Application;
            await CopyAsync(writer, named, cancellation);
            var others = named is null ? await new ApplicationKeys(client, servers).NamesAsync(cancellation) : [];
            foreach (var name in others) await CopyAsync(writer, name, cancellation);
        }
        var hasFloor = await TryRaiseFloorAsync(cancellation);
        if (to is null) RefuseToReplace(); // a file that came meanwhile
        var clusterId = Guid.TryParse(status.ClusterId, out var id) ? id : default;
        var header = new BackupHeader(clusterId, started, terminal.Time.GetUtcNow(), _totals, default);
        Report(writer.Complete(header with { Version = _version }, options.Replaces), hasFloor);
        if (_totals.Keys == 0 && client.Access.Application is not null)
            terminal.Error.WriteLine(await new ApplicationKeys(client, servers).HasNoKeysAsync(cancellation));
        return ExitCode.Ok;
    }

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

    /// <param name="application">Null: the ordinary keys.</param>
    private async Task CopyAsync(BackupWriter writer, string? application, CancellationToken cancellation)
    {
        var limit = Math.Clamp((int)(options.Rate / 5), 1, PageKeys);
        for (var cursor = ""; cursor is not null;)
        {
            var request = new KvRequest(HttpMethod.Get, $"/_/backup?limit={limit}&cursor={cursor}")
            {
                IsAnswer = BackupCodec.IsPage,
                Application = application,
            };
            var reply = await client.SendAndCheckAsync(servers, request, cancellation);
            var items = ItemsOf(reply);
            var before = _totals;
            var records = new ArrayBufferWriter<byte>(reply.Body.Length);
            foreach (var entry in items.OfType<BackupItem.Entry>())
            {
                if (application is not null) _version = BackupHeader.WithApplications;
                var key = application is null ? entry.Key : Applications.Stored(application, entry.Key);
                BackupCodec.Write(records, entry with { Key = key });
                _totals = _totals.With(entry);
            }
            await writer.WriteAsync(records.WrittenMemory, cancellation);
            cursor = (items[^1] as BackupItem.More)?.Cursor;
            await _pace.WaitAsync((int)(_totals.Keys - before.Keys), reply.Body.Length, cancellation);
        }
    }

    /// <summary>
    /// Raises the floor above the revisions of deleted keys. It is asked for last, so it also covers the keys that were
    /// deleted during the backup. A backup without it is better than none.
    /// </summary>
    private async Task<bool> TryRaiseFloorAsync(CancellationToken cancellation)
    {
        // A node of 0.3 ignores "floor", and answers with a page.
        var request = new KvRequest(HttpMethod.Get, "/_/backup?floor&limit=1") { IsAnswer = BackupCodec.IsPage };
        var why = "the nodes run release 0.3 or older";
        try
        {
            foreach (var server in servers.Servers)
            {
                var reply = await client.SendAndCheckAsync(servers.StartingAt(server), request, cancellation);
                if (ItemsOf(reply) is not [BackupItem.Floor(var floor)]) continue;
                _totals = _totals with { HighestRevision = Math.Max(_totals.HighestRevision, floor) };
                return true;
            }
        }
        catch (CliException e)
        {
            why = e.Message.TrimEnd('.');
        }
        terminal.Error.WriteLine(
            $"The revision floor of this backup does not cover deleted keys ({why}): after a restore, their "
            + "revisions, ETags and fencing tokens may be issued again.");
        return false;
    }

    private static List<BackupItem> ItemsOf(KvReply reply)
    {
        try
        {
            return BackupCodec.ReadAll(reply.Body.Span);
        }
        catch (FormatException e)
        {
            throw new CliException(ExitCode.Internal, $"{reply.Server.Name} sent a damaged answer: {e.Message}.");
        }
    }

    private void Report(long bytes, bool hasFloor)
    {
        var isOutput = Devices.IsStandardOutput(options.File);
        if (options.Json)
            Print.Json(terminal.Out, json =>
            {
                json.WriteString("file", options.File);
                json.WriteNumber("keys", _totals.Keys);
                json.WriteNumber("highestRevision", _totals.HighestRevision);
                json.WriteNumber("bytes", bytes);
                json.WriteBoolean("coversDeleted", hasFloor);
            });
        else
            terminal.Error.WriteLine(
                $"Backed up {Print.Count(_totals.Keys, "key")}{(isOutput ? "" : $" to {options.File}")} "
                + $"({bytes:N0} bytes).");
    }
}

/// <param name="Rate">Keys a second, at most.</param>
/// <param name="Replaces">Whether an existing file is replaced.</param>
internal sealed record BackupOptions(string File, double Rate, bool Replaces, bool Json);

/// <summary>Bounds the load of a backup: so many keys a second, where a long value counts as several keys.</summary>
internal sealed class Throttle(double keysPerSecond, TimeProvider time)
{
    /// <summary>Bytes of values that count as one more key.</summary>
    public const int KeyBytes = 16 * 1024;

    /// <summary>Seconds that later pages make up for after a slow one; a stall is no reason for a burst.</summary>
    private const double Slack = 1;

    private long _next = time.GetTimestamp();

    /// <summary>Waits until the next page may be read.</summary>
    /// <param name="keys">Keys that were read since the last call.</param>
    /// <param name="bytes">Their values.</param>
    public Task WaitAsync(int keys, long bytes, CancellationToken cancellation)
    {
        var now = time.GetTimestamp();
        var cost = (keys + (bytes / KeyBytes)) / keysPerSecond;
        _next = Math.Max(now - Ticks(Slack), _next) + Ticks(cost);
        var left = time.GetElapsedTime(now, _next);
        return left > TimeSpan.Zero ? Task.Delay(left, time, cancellation) : Task.CompletedTask;
    }

    private long Ticks(double seconds) => (long)(seconds * time.TimestampFrequency);
}
