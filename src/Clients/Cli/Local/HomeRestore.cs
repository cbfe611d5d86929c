using OrleansKv.Backups;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Local;

/// <summary>
/// The checks of 'up --restore'. Nodes ignore a backup once they have data, so that a service can restart with the same
/// options. A user could mistake that data for the restored backup, so the command is refused unless the cluster is new
/// or was created from this backup.
/// </summary>
internal static class HomeRestore
{
    /// <summary>
    /// Records the backup that a new cluster starts from, or checks it against an existing cluster. Every start
    /// without a backup calls this too, to erase the record of a restore that failed. A caller with a backup holds the
    /// lock on the cluster's folder.
    /// </summary>
    /// <param name="backup">The backup to restore; null if there is none.</param>
    /// <exception cref="CliException">The nodes have other data.</exception>
    public static void Prepare(Terminal terminal, Home home, IEnumerable<string> nodes, BackupReader? backup)
    {
        var note = Path.Combine(home.Folder, "restored");
        var digest = backup is null ? null : Convert.ToHexString(backup.Header.Digest.Span);
        if (!nodes.Select(home.DataFolder).Any(HasStore))
        {
            if (digest is null) File.Delete(note);
            else File.WriteAllText(note, digest);
        }
        else if (backup is not null && File.Exists(note) && File.ReadAllText(note) == digest)
        {
            terminal.Error.WriteLine(
                $"This cluster began with '{backup.Name}'. It is not restored again: later changes are kept.");
        }
        else if (backup is not null)
        {
            throw new CliException(
                ExitCode.ConditionFailed,
                $"--restore creates a cluster, and {home.Folder} already has one. Choose another home with KV_HOME, or "
                + $"run 'kv down' and move its folders {string.Join(", ", nodes)} away.");
        }
    }

    private static bool HasStore(string folder) =>
        Directory.Exists(Path.Combine(folder, "store")) || File.Exists(Path.Combine(folder, "store.db"));
}
