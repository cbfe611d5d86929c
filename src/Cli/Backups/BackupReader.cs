using System.IO.Compression;
using System.Security.Cryptography;
using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;

namespace OrleansKv.Cli.Backups;

/// <summary>A backup file whose bytes are what was written: that is verified before anything is read from it.</summary>
internal sealed class BackupReader : IDisposable
{
    private readonly FileStream _file;

    /// <summary>Where the records begin.</summary>
    private readonly long _body;

    private BackupReader(string name, FileStream file, long body, BackupHeader header) =>
        (Name, _file, _body, Header) = (name, file, body, header);

    /// <summary>The path that the user gave.</summary>
    public string Name { get; }

    public BackupHeader Header { get; }

    /// <summary>It cannot be read again after this run.</summary>
    public bool IsPipe { get; private init; }

    /// <summary>Verifies header and digest: no byte of the backup was changed, removed or added.</summary>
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
            var (head, before) = SkipText(file);
            if (head is [0x1F, 0x8B, ..]) // gzip
            {
                file = await Spool.FillAsync(new GZipStream(file, CompressionMode.Decompress), cancellation);
                (head, var inside) = SkipText(file);
                before += inside;
            }
            if (ForeignFiles.Describe(head, "restore") is { } what) throw CliException.Usage($"'{path}' is {what}");
            if (head is [(byte)'{' or (byte)'[', ..])
                throw CliException.Usage($"'{path}' is not a backup: 'kv import' reads JSON.");
            var header = BackupHeader.Parse(head);
            var body = file.Position + BackupHeader.Bytes;
            var after = VerifyDigest(file, body, header, cancellation);
            if (before + after > 0)
                terminal.Error.WriteLine(
                    $"'{path}' has {Print.Count(before, "byte")} of text before the backup and {after:N0} after it, "
                    + "probably messages that were redirected into it. They are ignored; the backup is intact.");
            return new(path, file, body, header) { IsPipe = pipe is not null };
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
        _file.Position = _body;
        using var body = new BrotliStream(_file, CompressionMode.Decompress, leaveOpen: true);
        var totals = new BackupTotals();
        while (Next(body) is BackupItem.Entry entry)
        {
            totals = totals.With(entry);
            yield return entry;
        }
        // The floor of the revisions may be higher than those of the keys in the file.
        if (totals.Keys != Header.Totals.Keys || totals.HighestRevision > Header.Totals.HighestRevision)
            throw Damaged(Name, "it does not hold what its header says");
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Moves to the first byte after any messages.</summary>
    /// <returns>What is there, and how many bytes were skipped.</returns>
    private static (byte[] Head, int Skipped) SkipText(FileStream file)
    {
        var head = new byte[Math.Min(file.Length, StrayText.MaxBytes + BackupHeader.Bytes)];
        file.ReadExactly(head);
        var skipped = StrayText.Before(head);
        file.Position = skipped;
        return (head[skipped..], skipped);
    }

    /// <returns>The bytes of messages at the end, which the digest does not cover.</returns>
    /// <exception cref="FormatException">The file is damaged.</exception>
    private static int VerifyDigest(FileStream file, long body, BackupHeader header, CancellationToken cancellation)
    {
        if (MatchesUpTo(file.Length)) return 0;
        file.Position = body;
        return StrayText.After(file, cancellation) is > 0 and var after && MatchesUpTo(file.Length - after)
            ? after
            : throw new FormatException("its digest is wrong: bytes were changed, or are missing at its end");

        bool MatchesUpTo(long end)
        {
            using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            var piece = new byte[64 * 1024];
            for (file.Position = body; file.Position < end; cancellation.ThrowIfCancellationRequested())
            {
                var part = piece.AsSpan(0, (int)Math.Min(piece.Length, end - file.Position));
                file.ReadExactly(part);
                digest.AppendData(part);
            }
            return header.Digest.Span.SequenceEqual(digest.GetHashAndReset());
        }
    }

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
            throw Damaged(Name, e.Message);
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
