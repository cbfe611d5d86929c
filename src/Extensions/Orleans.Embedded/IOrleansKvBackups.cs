using OrleansKv.Backups;
using OrleansKv.Engine;

namespace OrleansKv.Embedded;

/// <summary>
/// Writes backups of the embedded store, like 'kv backup', but without an HTTP port. It is registered in every silo
/// that holds a replica, and works once the host has started.
/// </summary>
public interface IOrleansKvBackups
{
    /// <summary>
    /// Writes a backup for RestoreFrom or 'kv restore'. The file gets its name only when it is complete and on the
    /// disk; until then, and after a failure, an older file of that name stays as it was.
    /// </summary>
    /// <exception cref="IOException">
    /// The file cannot be written, or the store has no majority or cannot take a point-in-time snapshot.
    /// </exception>
    /// <exception cref="InvalidOperationException">This silo has no replica, or has not started.</exception>
    Task<OrleansKvBackup> WriteFileAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>
    /// Writes a backup to a stream, which stays open. The backup is collected in the folder for temporary files, so the
    /// stream gets nothing unless it is complete.
    /// </summary>
    /// <inheritdoc cref="WriteFileAsync" path="/exception"/>
    Task<OrleansKvBackup> WriteAsync(Stream stream, CancellationToken cancellationToken = default);
}

/// <summary>A backup that was written.</summary>
/// <param name="Keys">The number of keys in the backup.</param>
/// <param name="Started">When the backup began. It includes every write acknowledged before then.</param>
/// <param name="IsSnapshot">Always true: a backup fails unless it is a point-in-time snapshot.</param>
public sealed record OrleansKvBackup(long Keys, DateTimeOffset Started, bool IsSnapshot);

internal sealed class EmbeddedBackups(EmbeddedNode node) : IOrleansKvBackups
{
    private static readonly Caller Application = new(Grant.Everything("the application"), FrontEndRules.Default);

    // Writes a backup file. Runs on the thread pool, so that the store's continuations do not wait for the scheduler of
    // a calling grain.
    public Task<OrleansKvBackup> WriteFileAsync(string path, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return Task.Run(() => ReportAsync(BackUpAsync(path, cancellationToken)), cancellationToken);
    }

    public Task<OrleansKvBackup> WriteAsync(Stream stream, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(stream);
        return Task.Run(() => ReportAsync(CopyAsync(stream, cancellationToken)), cancellationToken);
    }

    private async Task<OrleansKvBackup> ReportAsync(Task<OrleansKvBackup> writing)
    {
        var backup = await writing;
        await node.Backups.ReportAsync(Application, backup.Keys);
        return backup;
    }

    /// <summary>
    /// Writes a backup to a temporary file, then copies it to the stream. The copy is asynchronous, as an HTTP response
    /// body requires.
    /// </summary>
    private async Task<OrleansKvBackup> CopyAsync(Stream stream, CancellationToken cancellation)
    {
        var path = Path.GetTempFileName();
        try
        {
            var backup = await BackUpAsync(path, cancellation);
            await using var file = File.OpenRead(path);
            await file.CopyToAsync(stream, cancellation);
            return backup;
        }
        finally
        {
            File.Delete(path);
        }
    }

    private async Task<OrleansKvBackup> BackUpAsync(string path, CancellationToken cancellation)
    {
        if (node.UsesHttp)
            throw new InvalidOperationException(
                "This silo has no replica, or is leaving: write the backup in one that is a node, with a DataFolder.");
        var cluster = node.Host.ClusterId ?? throw new InvalidOperationException("The silo has not started yet.");
        using var writer = new BackupWriter(path);
        var header = await node.Engine.BackupAsync(Application, writer, cluster, true, cancellation);
        return new(header.Totals.Keys, header.Started, header.IsSnapshot);
    }
}
