using System.Data.Common;
using Microsoft.Data.Sqlite;
using Npgsql;
using Orleans.Runtime;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Notices that the membership database of a running silo was deleted, emptied or replaced by a backup. Orleans ignores
/// a table that is older than what it has seen, and its connections keep a deleted file open: the silo would never see
/// those that join the new table, and could keep them from joining.
/// </summary>
/// <param name="seen">The newest version of the table that the silo has seen.</param>
/// <param name="report">Called after each check with the error of the database; null if it has answered.</param>
internal sealed class TableWatch(
    MembershipOptions membership, SiloAddress silo, Func<long> seen, Action<Exception?> report)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>Polls the membership table until it has been deleted, damaged or replaced.</summary>
    /// <returns>The reason, for the log.</returns>
    public async Task<string> UntilLostAsync(TimeProvider time, CancellationToken cancellation)
    {
        do await Task.Delay(Pause, time, cancellation);
        while (!await IsLostAsync(cancellation));
        return $"the membership table in {MembershipSchema.NameOf(membership)} was deleted, damaged or replaced";
    }

    /// <returns>
    /// Whether the table is gone, damaged, rolled back, or lacks this silo. False while the database does not answer,
    /// since it may come back unchanged.
    /// </returns>
    public async Task<bool> IsLostAsync(CancellationToken cancellation)
    {
        var newest = seen(); // first, because the table is written before any silo sees a version
        try
        {
            await using var connection = Connection();
            await connection.OpenAsync(cancellation);
            await using var command = connection.CreateCommand();
            command.CommandText = MembershipQueries.VersionWithSilo;
            MembershipSchema.Add(command, "@DeploymentId", ClusterName.Default);
            MembershipSchema.Add(command, "@Address", $"{silo.Endpoint.Address}");
            MembershipSchema.Add(command, "@Port", silo.Endpoint.Port);
            MembershipSchema.Add(command, "@Generation", silo.Generation);
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            report(null);
            return !await reader.ReadAsync(cancellation) || reader.GetInt32(0) < newest;
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            if (MeansLoss(e)) return true;
            report(e);
            return false;
        }
    }

    private bool MeansLoss(Exception e) => e switch
    {
        SqliteException { SqliteErrorCode: SqliteCode.CannotOpen } => !File.Exists(MembershipSchema.NameOf(membership)),
        // A new file beside the -shm file of a deleted one cannot be read until all have closed the old one.
        SqliteException { SqliteErrorCode: var code } =>
            code is SqliteCode.Error or SqliteCode.IoError or SqliteCode.Corrupt or SqliteCode.NotADatabase,
        PostgresException { SqlState: PostgresErrorCodes.UndefinedTable } => true,
        _ => false,
    };

    /// <summary>
    /// Creates a connection outside the pool, because a pooled one would not notice a replaced file or a changed
    /// password. It never creates a SQLite file.
    /// </summary>
    private DbConnection Connection() => membership.Invariant == MembershipSchema.Sqlite
        ? new SqliteConnection(new SqliteConnectionStringBuilder(membership.ConnectionString)
        {
            Pooling = false,
            Mode = SqliteOpenMode.ReadWrite,
        }.ConnectionString)
        : new NpgsqlConnection(
            new NpgsqlConnectionStringBuilder(membership.ConnectionString) { Pooling = false }.ConnectionString);
}
