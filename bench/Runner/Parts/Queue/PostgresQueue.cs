using Npgsql;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// The usual job queue in PostgreSQL, with leases like the store's: a claim finds its row with FOR UPDATE SKIP LOCKED,
/// and moves the row's due time forward. Each step is one prepared statement that commits by itself.
/// </summary>
internal sealed class PostgresQueue(int port) : IDisposable
{
    private const string Schema =
        """
        CREATE TABLE jobs (
            id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
            due timestamptz NOT NULL DEFAULT now(),
            attempt int NOT NULL DEFAULT 0,
            value bytea NOT NULL);
        CREATE INDEX ON jobs (due);
        """;

    private const string Claim =
        """
        UPDATE jobs SET due = now() + interval '30 seconds', attempt = attempt + 1
        WHERE id = (SELECT id FROM jobs WHERE due <= now() ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED)
        RETURNING id, attempt, value
        """;

    private readonly NpgsqlDataSource _database = NpgsqlDataSource.Create(
        $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres;Max Auto Prepare=8;No Reset On Close=true");

    public Task CreateAsync() => ExecuteAsync(Schema);

    /// <summary>Removes dead rows, which autovacuum would leave in the index for a minute.</summary>
    public Task VacuumAsync() => ExecuteAsync("VACUUM ANALYZE jobs");

    public Task PushAsync(byte[] value) => ExecuteAsync("INSERT INTO jobs (value) VALUES ($1)", value);

    /// <returns>Whether a job was claimed and acknowledged.</returns>
    public async Task<bool> WorkAsync()
    {
        long id;
        int attempt;
        await using (var claim = _database.CreateCommand(Claim))
        await using (var row = await claim.ExecuteReaderAsync())
        {
            if (!await row.ReadAsync()) return false;
            id = row.GetInt64(0);
            attempt = row.GetInt32(1);
        }
        return await ExecuteAsync("DELETE FROM jobs WHERE id = $1 AND attempt = $2", id, attempt) == 1;
    }

    public void Dispose() => _database.Dispose();

    private async Task<int> ExecuteAsync(string statement, params object[] arguments)
    {
        await using var command = _database.CreateCommand(statement);
        foreach (var argument in arguments) command.Parameters.Add(new() { Value = argument });
        return await command.ExecuteNonQueryAsync();
    }
}
