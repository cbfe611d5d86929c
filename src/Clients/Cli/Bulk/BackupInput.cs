using OrleansKv.Backups;

namespace OrleansKv.Cli.Bulk;

/// <summary>Opens the backup named on the command line.</summary>
internal static class BackupInput
{
    /// <param name="path">A file, or a pipe; '-' is standard input.</param>
    /// <exception cref="CliException">There is no such file, or it has another format.</exception>
    /// <exception cref="BadBackupException">It is damaged.</exception>
    public static async Task<BackupReader> OpenAsync(Terminal terminal, string path, CancellationToken cancellation)
    {
        if (Devices.IsStandardInput(path) && terminal.InputIsTerminal)
            throw CliException.Usage("A backup cannot be typed: name a file, or redirect standard input from one.");
        var pipe = Devices.OpenInput(terminal, path);
        if (pipe is null && !File.Exists(path)) throw CliException.Usage($"There is no file '{path}'.");
        try
        {
            var reader = await BackupReader.OpenAsync(path, pipe, Path.GetTempPath(), cancellation);
            if (reader.Stray is (var before, var after) and not (0, 0))
                terminal.Error.WriteLine(
                    $"'{path}' has {Print.Count(before, "byte")} of text before the backup and {after:N0} after it, "
                    + "probably messages that were redirected into it. They are ignored; the backup is intact.");
            return reader;
        }
        catch (BadBackupException e) when (e.Head.Span is [(byte)'{' or (byte)'[', ..])
        {
            throw CliException.Usage($"'{path}' is not a backup: 'kv import' reads JSON.");
        }
    }
}
