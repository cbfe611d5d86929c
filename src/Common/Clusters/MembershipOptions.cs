using System.ComponentModel;

namespace OrleansKv;

/// <summary>Where the membership table of the silos is; used only with Orleans.</summary>
/// <param name="Invariant">
/// "quorum" (in the store itself), "System.Data.SQLite" (a file, one machine) or "Npgsql" (PostgreSQL).
/// </param>
/// <param name="ConnectionString">The connection string of the database; empty for "quorum".</param>
public sealed record MembershipOptions(
    [property: Description("System.Data.SQLite, Npgsql")] string Invariant,
    [property: Description("a connection string"), PasswordPropertyText(true)] string ConnectionString)
{
    /// <summary>The nodes run without silos.</summary>
    public const string None = "none";

    /// <summary>The table is in the store itself.</summary>
    public static readonly MembershipOptions Quorum = new("quorum", "");
}
