using System.Buffers;
using System.Text.Json;
using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Silo.Recovery;

/// <summary>
/// Implements 'kv recover': exports a stopped node's data folder to a backup file. It changes nothing in the folder,
/// and the file gets its name only when it is complete, so it is safe to repeat.
/// </summary>
internal static class FolderRecovery
{
    public const string Option = "--recover-to";

    private const string Usage = $"use {Option} <file> --config <cluster.json> --data <folder>";
    private const int PartBytes = 1 << 20;

    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(1);

    /// <exception cref="StartException">Another node may still vote, or an argument is wrong.</exception>
    /// <exception cref="StoreException">The folder is in use, or has no store that can be read.</exception>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static async Task RunAsync(string[] arguments, CancellationToken stop)
    {
        if (arguments is not [Option, var file, "--config", var config, "--data", var folder])
            throw new StartException(Usage);
        var cluster = ClusterSettings.Read(config);
        using var store = StoreSalvage.Open(folder);
        await OtherVoters.RefuseAsync(cluster, folder, store, stop);
        await WriteAsync(store, file, OtherVoters.Warning(NodeSet.Of(cluster.Nodes.Keys), store.Found), stop);
    }

    private static async Task WriteAsync(StoreSalvage store, string file, string? warning, CancellationToken stop)
    {
        using var writer = new BackupWriter(file);
        var (started, reported) = (TimeProvider.System.GetUtcNow(), TimeProvider.System.GetTimestamp());
        var loss = OtherVoters.IsRemoved(store) ? null : store.Loss; // the mark of a removed disk is no damage
        var report = new RecoveryReport(0, store.Count, Loss: loss, Warning: warning);
        var id = store.Found?.Configuration?.ClusterId ?? default;
        var settings = store.Policies();
        settings = settings.WithRestores(settings.Restores.ForBackup(id, application: null));
        var part = new ArrayBufferWriter<byte>();
        if (settings.Policies.Count > 0 || !settings.Restores.IsEmpty)
            BackupCodec.Write(part, new BackupItem.Policies(settings));
        foreach (var (key, entry) in store.Entries())
        {
            BackupCodec.Write(part, entry.ToBackup(key)!);
            if (!entry.IsTombstone) report = report with { Keys = report.Keys + 1 };
            if (part.WrittenCount < PartBytes) continue;
            await writer.WriteAsync(part.WrittenMemory, stop);
            part.ResetWrittenCount();
            if (TimeProvider.System.GetElapsedTime(reported) < ReportEvery) continue;
            reported = TimeProvider.System.GetTimestamp();
            Print(report);
        }
        await writer.WriteAsync(part.WrittenMemory, stop);
        var totals = new BackupTotals(report.Keys, store.HighestRevision);
        var header = new BackupHeader(id, started, TimeProvider.System.GetUtcNow(), totals, default);
        Print(report with
        {
            Bytes = writer.Complete(header, replace: false),
            Unreadable = store.Unreadable,
            UnreadableKeys = store.UnreadableKeys,
            Locks = store.Locks,
        });
    }

    private static void Print(RecoveryReport report) =>
        Console.Out.WriteLine(JsonSerializer.Serialize(report, JsonSerializerOptions.Web));
}
