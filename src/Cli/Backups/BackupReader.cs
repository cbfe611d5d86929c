using System.IO.Compression;
using System.Security.Cryptography;
using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;

namespace OrleansKv.Cli.Backups;

/// <summary>A backup file whose bytes are what was written: that is verified before anything is read from it.</summary>
internal sealed class BackupReader : IDisposable
{
    private readonly string _path;
    private readonly FileStream _file;

    private BackupReader(string path, FileStream file, BackupHeader header) =>
        (_path, _file, Header) = (path, file, header);

    public BackupHeader Header { get; }

    /// <summary>It cannot be read again after this run.</summary>
    public bool IsPipe { get; private init; }

    /// <summary>Verifies header and digest: no byte of the file was changed, removed or added.</summary>
    /// <param name="path">A file, or a pipe; '-' is standard input.</param>
    /// <exception cref="CliException">There is no such file, or it is damaged.</exception>
    public static async Task<BackupReader> OpenAsync(Terminal terminal, string path, CancellationToken cancellation)
    {
        if (Devices.IsStandardInput(path) && terminal.InputIsTerminal)
            throw CliException.Usage("A backup cannot be typed: name a file, or redirect standard input from one.");
        var pipe = Devices.OpenInput(terminal, path);
        if (pipe is null && !File.Exists(path)) throw CliException.Usage($"There is no file '{path}'.");
        var file = pipe is null
            ? new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.Read, 64 * 1024, FileOptions.SequentialScan)
            : await Spool.FillAsync(pipe, cancellation);
        try
        {
            var head = new byte[BackupHeader.Bytes];
            var read = await file.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
            if (head is [0x1F, 0x8B, ..]) // gzip
            {
                file.Position = 0;
                file = await Spool.FillAsync(new GZipStream(file, CompressionMode.Decompress), cancellation);
                read = await file.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
            }
            if (head[0] == '{') throw CliException.Usage($"'{path}' is not a backup: 'kv import' reads JSON.");
            var header = BackupHeader.Parse(head.AsSpan(0, read));
            var digest = await SHA256.HashDataAsync(file, cancellation);
            if (!header.Digest.Span.SequenceEqual(digest))
                throw new FormatException("its digest is wrong: bytes were changed, or are missing at its end");
            return new(path, file, header) { IsPipe = pipe is not null };
        }
        catch (Exception e)
        {
            await file.DisposeAsync();
            if (e is FormatException or InvalidDataException) throw Damaged(path, e.Message);
            throw;
        }
    }

    /// <summary>All entries, each with a checksum of its own. The end must have the totals of the header.</summary>
    /// <exception cref="CliException">The file is not a backup, although its digest is right.</exception>
    public IEnumerable<BackupItem.Entry> Entries()
    {
        _file.Position = BackupHeader.Bytes;
        using var body = new BrotliStream(_file, CompressionMode.Decompress, leaveOpen: true);
        var totals = new BackupTotals();
        while (Next(body) is BackupItem.Entry entry)
        {
            totals = totals.With(entry);
            yield return entry;
        }
        // The floor of the revisions may be higher than those of the keys in the file.
        if (totals.Keys != Header.Totals.Keys || totals.HighestRevision > Header.Totals.HighestRevision)
            throw Damaged(_path, "it does not hold what its header says");
    }

    public void Dispose() => _file.Dispose();

    /// <returns>An entry or the end.</returns>
    private BackupItem Next(BrotliStream body)
    {
        try
        {
            var head = new byte[BackupCodec.HeadBytes];
            body.ReadExactly(head);
            var content = new byte[BackupCodec.LengthOf(head)];
            body.ReadExactly(content);
            var item = BackupCodec.Read(head, content);
            return item switch
            {
                BackupItem.More or BackupItem.Floor => throw new FormatException("a page ends in the middle of it"),
                BackupItem.End end when end.Totals != Header.Totals || body.ReadByte() != -1 =>
                    throw new FormatException("it does not end as its header says"),
                _ => item,
            };
        }
        catch (Exception e) when (e is FormatException or InvalidDataException or InvalidOperationException
            or EndOfStreamException)
        {
            throw Damaged(_path, e.Message);
        }
    }

    private static CliException Damaged(string path, string why) => CliException.Usage(
        $"'{path}' cannot be restored: {why.TrimEnd('.')}. Use another backup.");
}

/// <summary>What comes from a pipe, in a temporary file: a backup is read twice.</summary>
internal static class Spool
{
    /// <returns>The file, at its beginning; it is deleted when it is closed.</returns>
    public static async Task<FileStream> FillAsync(Stream from, CancellationToken cancellation)
    {
        var file = new FileStream(
            Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 64 * 1024,
            FileOptions.DeleteOnClose);
        try
        {
            await using (from) await from.CopyToAsync(file, cancellation);
            file.Position = 0;
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }
}
