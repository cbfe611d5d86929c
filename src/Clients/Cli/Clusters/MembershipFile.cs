using System.Data.Common;
using System.Text.Json;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// The SQLite file membership.db, which holds the silo membership of a local cluster for Orleans clients that read it.
/// The nodes need its absolute path, so cluster.json is corrected after the cluster's folder is moved or copied.
/// </summary>
internal static class MembershipFile
{
    /// <summary>The invariant name of SQLite in System.Data.Common, by which Orleans names databases.</summary>
    private const string Sqlite = "System.Data.SQLite";

    private const string Name = "membership.db";
    private const string Source = "Data Source";

    public static MembershipOptions In(string home) => new(
        Sqlite, new DbConnectionStringBuilder { [Source] = Path.Combine(home, Name) }.ConnectionString);

    /// <summary>
    /// Points cluster.json at the membership.db beside it, if it names that of another cluster folder or of a folder
    /// that no longer exists. Nothing else in the file changes.
    /// </summary>
    public static void Correct(Home home)
    {
        if (home.Existing()?.Membership is not { ValueKind: JsonValueKind.Object } membership) return;
        if (Text(membership, "invariant") != Sqlite || Text(membership, "connectionString") is not { } given) return;
        var own = In(home.Folder).ConnectionString;
        if (given != own && IsOfOtherHome(home.Folder, given)) ClusterFileEdit.ReplaceText(home, given, own);
    }

    public static string? Text(JsonElement membership, string name) =>
        membership.EnumerateObject().FirstOrDefault(m => m.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value
            is { ValueKind: JsonValueKind.String } value ? value.GetString() : null;

    private static bool IsOfOtherHome(string home, string connection)
    {
        if (PathIn(connection) is not { } file || Path.GetFileName(file) != Name) return false;
        if (Path.GetDirectoryName(file) is not { Length: > 0 } folder) return false;
        return folder == home // written without quotes, which its path needs
            || !Directory.Exists(folder)
            || File.Exists(Path.Combine(folder, "cluster.json"))
            || (!File.Exists(file) && File.Exists(Path.Combine(home, Name)));
    }

    /// <returns>The file path in the connection string; null if the string has other settings too.</returns>
    private static string? PathIn(string connection)
    {
        try
        {
            var parts = new DbConnectionStringBuilder { ConnectionString = connection };
            return parts.Count == 1 && parts.TryGetValue(Source, out var file) ? $"{file}" : null;
        }
        catch (ArgumentException)
        {
            // The path has a semicolon or a quote, and was written without quotes.
            const string start = Source + "=";
            return connection.StartsWith(start, StringComparison.Ordinal) ? connection[start.Length..] : null;
        }
    }
}
