using System.ComponentModel;

namespace OrleansKv;

/// <summary>
/// The settings that say where Orleans' membership table is stored. Used only if the nodes run silos.
/// </summary>
/// <param name="Invariant">
/// "quorum" (in the store itself), "System.Data.SQLite" (a file, one machine) or "Npgsql" (PostgreSQL).
/// </param>
/// <param name="ConnectionString">The connection string of the database; empty for "quorum".</param>
internal sealed record MembershipOptions(
    [property: Description("System.Data.SQLite, Npgsql")] string Invariant,
    [property: Description("a connection string"), PasswordPropertyText(true)] string ConnectionString)
{
    /// <summary>The value of the "membership" option that makes the nodes run without silos.</summary>
    public const string None = "none";

    /// <summary>The setting that keeps the membership table in the store itself.</summary>
    public static readonly MembershipOptions Quorum = new("quorum", "");
}
