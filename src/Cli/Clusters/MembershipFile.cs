using System.Data.Common;
using System.Text.Json;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// The SQLite file with the membership of the silos in a home, membership.db, for Orleans clients that read it. The
/// nodes need its absolute path, so cluster.json is corrected after the home was moved or copied.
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
    /// Names this home's own file if cluster.json names that of another home, or one in a folder that no longer exists.
    /// Everything else in cluster.json stays as it is.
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

    /// <returns>Null if there is more in it than the path of a file.</returns>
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
