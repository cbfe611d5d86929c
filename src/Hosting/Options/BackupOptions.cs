using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.RegularExpressions;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The "backup" section of the cluster file, which configures automatic backups.</summary>
/// <param name="Folder">The backup folder, which nodes may share. Null or empty turns automatic backups off.</param>
/// <param name="IntervalSeconds">
/// The time between backups. Intervals are aligned to the Unix epoch, so daily ones begin at midnight UTC.
/// </param>
/// <param name="Keep">How many of this cluster's newest backups are kept in the folder.</param>
internal sealed partial record BackupOptions(
    [property: Description("a folder"), DisplayFormat(NullDisplayText = "no automatic backups")]
    string? Folder = null,
    [property: OptionRange(1, BackupOptions.LongestSeconds, "seconds")]
    int IntervalSeconds = 24 * 3600,
    [property: OptionRange(1, BackupOptions.MostKept, "backups")]
    int Keep = 7)
{
    internal const int LongestSeconds = 7 * 24 * 3600;

    /// <summary>The most backups that may be kept: their headers are read before each backup.</summary>
    internal const int MostKept = 10_000;

    /// <summary>
    /// Returns these options with the folder validated and made absolute, so that it does not depend on the working
    /// directory.
    /// </summary>
    /// <param name="clusterFile">
    /// The cluster file, against whose directory a relative folder is resolved; null for the working directory.
    /// </param>
    /// <param name="where">The option's name as the user gave it, for error messages.</param>
    /// <exception cref="StartException">The folder is not a valid local path.</exception>
    internal BackupOptions Resolved(string? clusterFile, string where)
    {
        if (Folder is not { Length: > 0 } folder) return this;
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        if (folder is "~" or ['~', '/' or '\\', ..] && home.Length > 0) folder = home + folder[1..].Replace('\\', '/');
        var problem = folder switch
        {
            _ when folder.Any(char.IsControl) || folder != folder.Trim() =>
                "it has control characters, or spaces at an end. In JSON, double each backslash",
            _ when folder[0] == '~' || Variable().IsMatch(folder) => "no shell expands it, so write the whole path",
            _ when !Path.IsPathFullyQualified(folder) && Remote().IsMatch(folder) =>
                "a node writes only to folders of this system. Mount the share, or copy the backups there from a "
                + "local folder",
            _ => null,
        };
        if (problem is not null) throw new StartException($"{where} is '{Folder}': {problem}");
        var beside = Path.GetDirectoryName(Path.GetFullPath(clusterFile ?? "cluster.json"))!;
        return this with { Folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder, beside)) };
    }

    /// <summary>
    /// Checks that the backup folder is outside the data folder, which is emptied when its disk is replaced and before
    /// a restore.
    /// </summary>
    /// <returns>The error message; null if the backup folder is acceptable.</returns>
    internal string? ProblemBeside(string dataFolder) =>
        Folder is { Length: > 0 } && Path.GetRelativePath(dataFolder, Folder) is var path && !Path.IsPathRooted(path)
        && path.Split(Path.DirectorySeparatorChar)[0] != ".."
            ? InDataFolder(Folder)
            : null;

    internal static string InDataFolder(string folder) =>
        $"the backup folder {folder} is in the data folder: choose another, preferably on another disk";

    /// <summary>
    /// Matches a shell variable at the start of a path segment: $HOME, ${HOME}, $(HOME) or %APPDATA%.
    /// </summary>
    [GeneratedRegex(@"(^|[/\\])(\$[A-Za-z{(]|%\w+%)")]
    private static partial Regex Variable();

    /// <summary>Matches a remote location: s3://bucket, host:/path, or a Windows drive or network share.</summary>
    [GeneratedRegex(@"^([^/\\]*:|\\\\)")]
    private static partial Regex Remote();
}
