using System.Data.Common;
using Microsoft.Data.Sqlite;
using Npgsql;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Creates the membership table and the queries that Orleans reads from it, if they are missing. They are needed to
/// change the membership, not to serve.
/// </summary>
public static class MembershipSchema
{
    public const string Sqlite = "System.Data.SQLite";
    public const string PostgreSql = "Npgsql";

    /// <summary>Validates the options without connecting to the database. "quorum" needs none.</summary>
    /// <exception cref="StartException">
    /// The invariant or the connection string is missing or wrong.
    /// </exception>
    public static void Check(MembershipOptions options)
    {
        if (options == MembershipOptions.Quorum) return;
        if (options.Invariant is not (Sqlite or PostgreSql))
            throw new StartException(
                $"the membership's invariant '{options.Invariant}' is unknown:"
                + $" use \"{Sqlite}\" or \"{PostgreSql}\", or write \"membership\": \"quorum\"");
        if (string.IsNullOrWhiteSpace(options.ConnectionString))
            throw new StartException("the membership has no \"connectionString\"");
        string? server;
        try
        {
            server = Server(options);
        }
        catch (ArgumentException e)
        {
            throw new StartException($"the membership's connection string is not valid: {e.Message}", e);
        }
        if (string.IsNullOrEmpty(server))
            throw new StartException(
                "the membership's connection string has no "
                + (options.Invariant == Sqlite ? "\"Data Source\": the path of a file" : "\"Host\""));
    }

    /// <exception cref="StartException">
    /// The database cannot be used, and a retry would not help: a missing folder, a file that is not a database, a
    /// wrong password, database or permission.
    /// </exception>
    /// <exception cref="DbException">The database cannot be reached.</exception>
    public static async Task EnsureAsync(MembershipOptions options)
    {
        Check(options);
        if (options == MembershipOptions.Quorum) return;
        try
        {
            await CreateAsync(options);
        }
        catch (DbException e) when (IsPermanent(e))
        {
            throw new StartException(
                $"the membership database {Server(options)} cannot be used: {e.Message};"
                + " correct \"membership\" in the cluster file or the database",
                e);
        }
    }

    private static bool IsPermanent(DbException e) => e switch
    {
        SqliteException sqlite => sqlite.SqliteErrorCode
            is SqliteCode.CannotOpen or SqliteCode.NotADatabase or SqliteCode.ReadOnly or SqliteCode.Corrupt,
        // Invalid authorization, invalid catalog name, insufficient privilege.
        PostgresException { SqlState: var state } => state.StartsWith("28", StringComparison.Ordinal)
            || state is PostgresErrorCodes.InvalidCatalogName or PostgresErrorCodes.InsufficientPrivilege,
        _ => false,
    };

    /// <summary>The database as people know it; without credentials.</summary>
    public static string NameOf(MembershipOptions options)
    {
        if (options.Invariant == Sqlite) return Server(options)!;
        var database = new NpgsqlConnectionStringBuilder(options.ConnectionString);
        return $"the database {database.Database ?? database.Username} at {database.Host}:{database.Port}";
    }

    /// <summary>Pooled connections keep a file open that was deleted or replaced since.</summary>
    internal static void CloseConnections(MembershipOptions options)
    {
        if (options.Invariant != Sqlite) return;
        using var connection = new SqliteConnection(options.ConnectionString);
        SqliteConnection.ClearPool(connection);
    }

    private static string? Server(MembershipOptions options) => options.Invariant == Sqlite
        ? new SqliteConnectionStringBuilder(options.ConnectionString).DataSource
        : new NpgsqlConnectionStringBuilder(options.ConnectionString).Host;

    private static DbConnection Connection(MembershipOptions options) => options.Invariant == Sqlite
        ? new SqliteConnection(options.ConnectionString)
        : new NpgsqlConnection(options.ConnectionString);

    private static async Task CreateAsync(MembershipOptions options)
    {
        await using var connection = await OpenAsync(options);
        await using var transaction = await connection.BeginTransactionAsync();
        var isSqlite = options.Invariant == Sqlite;
        // Serializes nodes that start at the same time.
        if (!isSqlite) await RunAsync(connection, transaction, "SELECT pg_advisory_xact_lock(7240391)");
        await RunAsync(connection, transaction, MembershipQueries.Tables(isSqlite ? "TEXT" : "timestamptz"));
        foreach (var (key, text) in MembershipQueries.All(isSqlite))
            await StoreAsync(connection, transaction, key, text);
        await transaction.CommitAsync();
    }

    internal static async Task<DbConnection> OpenAsync(MembershipOptions options)
    {
        var connection = Connection(options);
        try
        {
            await connection.OpenAsync();
            if (options.Invariant == Sqlite) await RunAsync(connection, null, "PRAGMA journal_mode=WAL");
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    private static async Task RunAsync(DbConnection connection, DbTransaction? transaction, string text)
    {
        await using var command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = text;
        await command.ExecuteNonQueryAsync();
    }

    private static async Task StoreAsync(
        DbConnection connection, DbTransaction transaction, string key, string text)
    {
        await using var command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = """
            INSERT INTO OrleansQuery (QueryKey, QueryText) VALUES (@Key, @Text)
            ON CONFLICT (QueryKey) DO UPDATE SET QueryText = excluded.QueryText
            """;
        Add(command, "@Key", key);
        Add(command, "@Text", text);
        await command.ExecuteNonQueryAsync();
    }

    internal static void Add(DbCommand command, string name, object value)
    {
        var parameter = command.CreateParameter();
        (parameter.ParameterName, parameter.Value) = (name, value);
        command.Parameters.Add(parameter);
    }
}

/// <summary>SQLite's result codes: https://www.sqlite.org/rescode.html</summary>
internal static class SqliteCode
{
    /// <summary>Among others: there is no such table.</summary>
    public const int Error = 1;
    public const int ReadOnly = 8;
    public const int IoError = 10;
    public const int Corrupt = 11;
    public const int CannotOpen = 14;
    public const int NotADatabase = 26;
}
