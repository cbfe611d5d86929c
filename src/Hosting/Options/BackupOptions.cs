using System.ComponentModel;
using System.ComponentModel.DataAnnotations;

namespace OrleansKv.Hosting.Options;

/// <summary>The object "backup" of the cluster file: automatic backups.</summary>
/// <param name="Folder">The node's own, or one that it shares with other nodes. Null or empty: none are made.</param>
/// <param name="IntervalSeconds">Intervals count from 1970 in UTC, so those of a day begin at midnight.</param>
/// <param name="Keep">The backups of this cluster that stay in the folder.</param>
public sealed record BackupOptions(
    [property: Description("a folder"), DisplayFormat(NullDisplayText = "no automatic backups")]
    string? Folder = null,
    [property: OptionRange(1, BackupOptions.LongestSeconds, "seconds")]
    int IntervalSeconds = 24 * 3600,
    [property: OptionRange(1, BackupOptions.MostKept, "backups")]
    int Keep = 7)
{
    internal const int LongestSeconds = 7 * 24 * 3600;

    /// <summary>Their headers are read before each backup.</summary>
    internal const int MostKept = 10_000;

    /// <summary>A data folder is emptied when its disk is replaced, and before a restore.</summary>
    /// <returns>Null if the folder suits a node with this data folder.</returns>
    internal string? ProblemBeside(string dataFolder) =>
        Folder is { Length: > 0 } && Path.GetRelativePath(dataFolder, Folder) is var path && !Path.IsPathRooted(path)
        && path.Split(Path.DirectorySeparatorChar)[0] != ".."
            ? $"the backup folder {Folder} is in the data folder: choose another, preferably on another disk"
            : null;
}
