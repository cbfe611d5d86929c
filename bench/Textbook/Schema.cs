using Npgsql;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Textbook;

/// <summary>
/// The tables and queries for Orleans' ADO.NET providers, whose packages contain no scripts. The state table has the
/// same identifying columns and the same index as the one in Orleans' script. A write is one plain statement instead of
/// a call of a PL/pgSQL function.
/// </summary>
internal static class Schema
{
    private const string StateTable = """
        CREATE TABLE IF NOT EXISTS grain_state (
            id_hash integer NOT NULL, type_hash integer NOT NULL, id_0 bigint NOT NULL, id_1 bigint NOT NULL,
            id_text text NOT NULL, grain_type text NOT NULL, service text NOT NULL,
            payload bytea, modified timestamptz NOT NULL, version integer NOT NULL);
        CREATE INDEX IF NOT EXISTS grain_state_hashes ON grain_state (id_hash, type_hash);
        """;

    private const string IsGrain = """
        id_hash = @GrainIdHash AND type_hash = @GrainTypeHash AND id_0 = @GrainIdN0 AND id_1 = @GrainIdN1
            AND id_text = @GrainIdExtensionString AND grain_type = @GrainTypeString AND service = @ServiceId
        """;

    /// <summary>Returns no row if the version does not match, which the provider reports as a conflict.</summary>
    private const string Write = $"""
        WITH updated AS (
            UPDATE grain_state SET payload = @PayloadBinary, modified = now(), version = version + 1
            WHERE @GrainStateVersion IS NOT NULL AND {IsGrain} AND version = @GrainStateVersion
            RETURNING version),
        inserted AS (
            INSERT INTO grain_state
            SELECT @GrainIdHash, @GrainTypeHash, @GrainIdN0, @GrainIdN1, @GrainIdExtensionString, @GrainTypeString,
                @ServiceId, @PayloadBinary, now(), 1
            WHERE @GrainStateVersion IS NULL AND NOT EXISTS (SELECT FROM grain_state WHERE {IsGrain})
            RETURNING version)
        SELECT version AS NewGrainStateVersion FROM updated UNION ALL SELECT version FROM inserted
        """;

    private const string Read = $"""
        SELECT payload AS PayloadBinary, modified AS ModifiedOn, version AS Version FROM grain_state WHERE {IsGrain}
        """;

    /// <summary>The provider requires all four queries, although no load clears a grain's state.</summary>
    private static readonly (string Key, string Text)[] StateQueries =
    [
        ("WriteToStorageKey", Write), ("ReadFromStorageKey", Read),
        ("ClearStorageKey", "unused"), ("DeleteStorageKey", "unused"),
    ];

    /// <summary>Creates whatever is missing. A lock serializes the silos, which start together.</summary>
    public static async Task EnsureAsync(string database)
    {
        await using var connection = new NpgsqlConnection(database);
        await connection.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await using var tables = new NpgsqlCommand(
            $"SELECT pg_advisory_xact_lock(1); {MembershipQueries.Tables("timestamptz")} {StateTable}", connection);
        await tables.ExecuteNonQueryAsync();
        foreach (var (key, text) in MembershipQueries.All(isSqlite: false).Concat(StateQueries))
        {
            await using var query =
                new NpgsqlCommand("INSERT INTO OrleansQuery VALUES ($1, $2) ON CONFLICT DO NOTHING", connection);
            query.Parameters.Add(new() { Value = key });
            query.Parameters.Add(new() { Value = text });
            await query.ExecuteNonQueryAsync();
        }
        await transaction.CommitAsync();
    }
}
