using System.Data.Common;
using Microsoft.Data.Sqlite;
using Npgsql;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Creates the membership table and the queries that Orleans reads from it, if they are missing. Other clusters may
/// share the database, so nothing that exists is changed, and a complete schema needs no right to create tables.
/// </summary>
internal static class MembershipSchema
{
    public const string Sqlite = "System.Data.SQLite";
    public const string PostgreSql = "Npgsql";

    private const string MayCreate = "SELECT 'yes' WHERE has_schema_privilege(current_schema(), 'CREATE')";
    private const string MayAddQueries = "SELECT 'yes' WHERE has_table_privilege('OrleansQuery', 'INSERT')";

    /// <summary>Validates the options without connecting to the database. "quorum" needs no database.</summary>
    /// <exception cref="StartException">
    /// The invariant or the connection string is missing or wrong.
    /// </exception>
    public static void Check(MembershipOptions options)
    {
        if (options != MembershipOptions.Quorum) CheckDatabase(options);
    }

    /// <summary>
    /// Validates the database options. It is a method of its own, so that a node without a database does not load the
    /// drivers.
    /// </summary>
    private static void CheckDatabase(MembershipOptions options)
    {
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
            // Npgsql quotes what it takes for a name, which may be a part of the password.
            var why = options.Invariant == Sqlite
                ? e.Message
                : "write it as Host=db;Username=kv;Password='...';Database=kv, with the names that Npgsql knows";
            throw new StartException($"the membership's connection string is not valid: {why}");
        }
        if (options.Invariant == PostgreSql && new NpgsqlConnectionStringBuilder(options.ConnectionString) is var parts
            && $"{parts.Host}{parts.Username}{parts.Database}".Contains('=')) // errors would repeat a password in them
            throw new StartException("the membership's connection string lacks a semicolon between two of its parts");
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
            var advice = e.SqlState == PostgresErrorCodes.InsufficientPrivilege
                ? "have an administrator create the tables and grant access to them (docs/configuration.md, PostgreSQL)"
                : "correct \"membership\" in the cluster file or the database";
            throw new StartException(
                $"the membership database {Server(options)} cannot be used: {Describe(e)}; {advice}", e);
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

    /// <summary>The error in one line: PostgreSQL adds positions and details in further lines.</summary>
    internal static string Describe(Exception e) => e.Message.Split('\n')[0].TrimEnd('\r', '.');

    /// <summary>The database's name for messages, without credentials.</summary>
    public static string NameOf(MembershipOptions options)
    {
        if (options.Invariant == Sqlite) return Server(options)!;
        var database = new NpgsqlConnectionStringBuilder(options.ConnectionString);
        return $"the database {database.Database ?? database.Username} at {database.Host}:{database.Port}";
    }

    /// <summary>Closes pooled SQLite connections, which would keep a deleted or replaced file open.</summary>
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
        foreach (var table in MembershipQueries.TableNames)
            if (!await HasTableAsync(connection, transaction, table))
                await RunAsync(connection, transaction, MembershipQueries.Tables(isSqlite ? "TEXT" : "timestamptz"));
        var stored = await ReadAsync(connection, transaction, "SELECT QueryKey FROM OrleansQuery");
        var queries = MembershipQueries.All(isSqlite).ToLookup(query => stored.Contains(query.Key));
        var missing = queries[false].Where(query => query.Key != MembershipQueries.Optional || !queries[true].Any())
            .ToArray();
        if (missing.Length > 0 && !isSqlite && await ReadAsync(connection, transaction, MayAddQueries) is [])
            throw new StartException(DescribeMissing(options, [.. missing.Select(query => query.Key)]));
        foreach (var (key, text) in missing) await StoreAsync(connection, transaction, key, text);
        if (!await HasTableAsync(connection, transaction, MembershipQueries.Owner)
            && (isSqlite || await ReadAsync(connection, transaction, MayCreate) is [_]))
            await RunAsync(connection, transaction, MembershipQueries.OwnerTable);
        await transaction.CommitAsync();
    }

    /// <summary>Names the queries that the account may not add, and the scripts of Orleans that have them.</summary>
    private static string DescribeMissing(MembershipOptions options, string[] keys)
    {
        var required = keys.Except([MembershipQueries.Optional]).ToArray();
        var scripts = required.Select(MembershipQueries.ScriptOf).Distinct();
        return $"the membership database {Server(options)} cannot be used: OrleansQuery lacks "
            + $"{string.Join(", ", required)}, and this account may not add queries; have an administrator run "
            + $"Orleans' {string.Join(" and ", scripts)} (docs/configuration.md, PostgreSQL)";
    }

    internal static async Task<bool> HasTableAsync(DbConnection connection, DbTransaction? transaction, string name)
    {
        var query = connection is SqliteConnection
            ? $"SELECT name FROM sqlite_master WHERE name = '{name}'"
            : $"SELECT 'yes' WHERE to_regclass('{name}') IS NOT NULL";
        return await ReadAsync(connection, transaction, query) is [_];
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

    /// <returns>The first column of each row.</returns>
    private static async Task<List<string>> ReadAsync(DbConnection connection, DbTransaction? transaction, string text)
    {
        await using var command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = text;
        await using var reader = await command.ExecuteReaderAsync();
        List<string> rows = [];
        while (await reader.ReadAsync()) rows.Add(reader.GetString(0));
        return rows;
    }

    private static async Task StoreAsync(
        DbConnection connection, DbTransaction transaction, string key, string text)
    {
        await using var command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = """
            INSERT INTO OrleansQuery (QueryKey, QueryText) VALUES (@Key, @Text)
            ON CONFLICT DO NOTHING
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
    /// <summary>SQLite's generic error, which includes "no such table".</summary>
    public const int Error = 1;
    public const int ReadOnly = 8;
    public const int IoError = 10;
    public const int Corrupt = 11;
    public const int CannotOpen = 14;
    public const int NotADatabase = 26;
}
