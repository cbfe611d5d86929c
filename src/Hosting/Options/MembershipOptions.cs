using System.ComponentModel;

namespace OrleansKv.Hosting.Options;

/// <summary>Where the membership table of the silos is; used only with Orleans.</summary>
/// <param name="Invariant">
/// "quorum" (in the store itself), "System.Data.SQLite" (a file, one machine) or "Npgsql" (PostgreSQL).
/// </param>
/// <param name="ConnectionString">Of the database; empty for "quorum".</param>
public sealed record MembershipOptions(
    [property: Description("System.Data.SQLite, Npgsql")] string Invariant,
    [property: Description("a connection string"), PasswordPropertyText(true)] string ConnectionString)
{
    /// <summary>The nodes run without silos.</summary>
    public const string None = "none";

    /// <summary>The table is in the store itself.</summary>
    public static readonly MembershipOptions Quorum = new("quorum", "");

    /// <summary>"membership" in the cluster file: a word or a database.</summary>
    /// <returns>
    /// Null: the nodes run without silos. Without a "membership" that depends on whether they have silo addresses.
    /// </returns>
    internal static MembershipOptions? Of(Settings given, IEnumerable<NodeAddress> nodes)
    {
        if (given.Section<MembershipOptions>("membership") is { } database) return database;
        return given.Text("membership") is { } word
            ? word.Equals(None, StringComparison.OrdinalIgnoreCase) ? null : Quorum
            : nodes.Any(node => node.Silo is not null) ? Quorum : null;
    }
}
