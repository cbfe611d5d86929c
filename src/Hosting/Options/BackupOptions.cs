using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.RegularExpressions;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The object "backup" of the cluster file: automatic backups.</summary>
/// <param name="Folder">The node's own, or one that it shares with other nodes. Null or empty: none are made.</param>
/// <param name="IntervalSeconds">Intervals count from 1970 in UTC, so those of a day begin at midnight.</param>
/// <param name="Keep">The backups of this cluster that stay in the folder.</param>
public sealed partial record BackupOptions(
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

    /// <summary>With an absolute folder, which does not depend on where the node was started.</summary>
    /// <param name="clusterFile">A relative folder is beside it; without one, in the working folder.</param>
    /// <param name="where">What the user calls the option.</param>
    /// <exception cref="StartException">The text is not a folder of this system.</exception>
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

    /// <summary>A data folder is emptied when its disk is replaced, and before a restore.</summary>
    /// <returns>Null if the folder suits a node with this data folder.</returns>
    internal string? ProblemBeside(string dataFolder) =>
        Folder is { Length: > 0 } && Path.GetRelativePath(dataFolder, Folder) is var path && !Path.IsPathRooted(path)
        && path.Split(Path.DirectorySeparatorChar)[0] != ".."
            ? InDataFolder(Folder)
            : null;

    internal static string InDataFolder(string folder) =>
        $"the backup folder {folder} is in the data folder: choose another, preferably on another disk";

    /// <summary>$HOME, ${HOME}, $(HOME) or %APPDATA% at the beginning of a name.</summary>
    [GeneratedRegex(@"(^|[/\\])(\$[A-Za-z{(]|%\w+%)")]
    private static partial Regex Variable();

    /// <summary>s3://bucket, host:/path, or the drive or share of another system.</summary>
    [GeneratedRegex(@"^([^/\\]*:|\\\\)")]
    private static partial Regex Remote();
}
