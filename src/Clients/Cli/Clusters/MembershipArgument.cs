using System.Data.Common;
using System.Text.Json;

namespace OrleansKv.Cli.Clusters;

/// <summary>The value of 'kv up --membership'. It may hold a password, so no message repeats it.</summary>
internal static class MembershipArgument
{
    public const string PostgreSql = "Npgsql";

    public const string Forms =
        "--membership takes quorum, sqlite, or a PostgreSQL connection string in quotes: "
        + "'Host=db;Username=kv;Password=...;Database=kv', or postgres://kv:...@db/kv with a percent-encoded password.";

    /// <summary>
    /// A PostgreSQL membership setting as messages show it, with a placeholder for the connection string.
    /// </summary>
    public const string Hidden = """{ "invariant": "Npgsql", "connectionString": "Host=..." }""";

    /// <returns>Null for a membership in the store itself.</returns>
    /// <exception cref="CliException">It is neither a known word nor a connection string.</exception>
    public static MembershipOptions? Parse(string text, string home) => text switch
    {
        "quorum" => null,
        "sqlite" => MembershipFile.In(home),
        _ when Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "postgres" or "postgresql", Host: not "", Fragment: "" }
            && !url.PathAndQuery.Contains('@') => new(PostgreSql, FromUrl(url)),
        _ when WithoutPassword(text) is not null => new(PostgreSql, text),
        _ => throw CliException.Usage(Forms),
    };

    /// <summary>Whether a cluster file has the wanted membership. "sqlite" names no particular file.</summary>
    public static bool Matches(MembershipOptions? wanted, JsonElement? existing)
    {
        if (existing is not { ValueKind: JsonValueKind.Object } database) return wanted is null;
        return wanted is not null && wanted.Invariant == MembershipFile.Text(database, "invariant")
            && (wanted.Invariant != PostgreSql
                || wanted.ConnectionString == MembershipFile.Text(database, "connectionString"));
    }

    /// <summary>Puts a new password for the same database into the cluster file, as after a mistyped one.</summary>
    public static void CorrectPassword(Home home, string wanted)
    {
        if (home.Existing()?.Membership is { ValueKind: JsonValueKind.Object } database
            && MembershipFile.Text(database, "connectionString") is { } stored && stored != wanted
            && WithoutPassword(wanted) is { } parts && WithoutPassword(stored)?.EquivalentTo(parts) == true)
            ClusterFileEdit.ReplaceText(home, stored, wanted);
    }

    private static string FromUrl(Uri url)
    {
        var parts = new DbConnectionStringBuilder { ["Host"] = url.IdnHost };
        if (url.Port > 0) parts["Port"] = url.Port;
        var login = url.UserInfo.Split(':', 2);
        Add("Username", login[0]);
        Add("Password", login.ElementAtOrDefault(1));
        Add("Database", url.AbsolutePath.TrimStart('/'));
        foreach (var parameter in url.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries))
            Add("SSL Mode", parameter.Split('=') is ["sslmode", var mode]
                ? mode.Replace("-", "", StringComparison.Ordinal)
                : throw CliException.Usage(
                    "A URL in --membership may have only the parameter sslmode: use 'Host=db;...' for others."));
        return parts.ConnectionString;

        void Add(string name, string? escaped)
        {
            if (escaped is { Length: > 0 }) parts[name] = Uri.UnescapeDataString(escaped);
        }
    }

    /// <returns>All parts but the password; null unless it is a connection string with a host.</returns>
    private static DbConnectionStringBuilder? WithoutPassword(string? text)
    {
        try
        {
            var parts = new DbConnectionStringBuilder { ConnectionString = text };
            parts.Remove("Password");
            parts.Remove("Pwd");
            // Without its semicolon, a password would pass for a part of another value, and be logged.
            var hasSwallowed = parts.Values.Cast<string>().Any(value =>
                value.Contains("password=", StringComparison.OrdinalIgnoreCase));
            return (parts.ContainsKey("Host") || parts.ContainsKey("Server")) && !hasSwallowed ? parts : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
