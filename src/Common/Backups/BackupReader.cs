using System.IO.Compression;
using System.Security.Cryptography;

namespace OrleansKv.Backups;

/// <summary>Reads a backup file. The digest of the whole file is verified before any record is returned.</summary>
internal sealed class BackupReader : IDisposable
{
    private const int Piece = 64 * 1024;

    private readonly FileStream _file;

    /// <summary>The file offset of the first record.</summary>
    private readonly long _body;

    private BackupReader(string name, FileStream file, long body, BackupHeader header) =>
        (Name, _file, _body, Header) = (name, file, body, header);

    /// <summary>The path that the user gave.</summary>
    public string Name { get; }

    /// <summary>A path at which another process can read the backup, as long as this reader is open.</summary>
    public string FullPath => _file.Name;

    public BackupHeader Header { get; }

    /// <summary>Whether the source is a pipe, which cannot be read again after this run.</summary>
    public bool IsPipe { get; private init; }

    /// <summary>
    /// The number of ignored bytes before and after the backup, such as messages of a wrapper script.
    /// </summary>
    public (int Before, int After) Stray { get; private init; }

    /// <summary>
    /// Opens a backup file, and verifies by its header and digest that no byte was changed, removed or added.
    /// </summary>
    /// <param name="pipe">The stream to read if the path stands for a pipe; otherwise null.</param>
    /// <param name="temporary">The folder for a copy of a pipe, or of the content of a gzip file.</param>
    /// <exception cref="BadBackupException">The file is no backup, or it is damaged.</exception>
    public static async Task<BackupReader> OpenAsync(
        string path, Stream? pipe, string temporary, CancellationToken cancellation)
    {
        var file = pipe is null
            ? new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, Piece,
                FileOptions.SequentialScan)
            : await SpoolAsync(pipe, temporary, cancellation);
        byte[] head = [];
        try
        {
            if (!file.CanSeek) file = await SpoolAsync(file, temporary, cancellation);
            (head, var before) = SkipText(file);
            if (head is [0x1F, 0x8B, ..]) // gzip
            {
                file = await SpoolAsync(new GZipStream(file, CompressionMode.Decompress), temporary, cancellation);
                (head, var inside) = SkipText(file);
                before += inside;
            }
            var header = BackupHeader.Parse(head);
            var body = file.Position + BackupHeader.Bytes;
            var after = VerifyDigest(file, body, header, cancellation);
            return new(path, file, body, header) { IsPipe = pipe is not null, Stray = (before, after) };
        }
        catch (Exception e)
        {
            await file.DisposeAsync();
            if (e is FormatException or InvalidDataException)
                throw new BadBackupException(path, e.Message) { Head = head };
            throw;
        }
    }

    /// <summary>
    /// Reads all entries, and verifies the checksum of each. The totals in the final record must match the header.
    /// </summary>
    /// <exception cref="BadBackupException">The file is not a backup, although its digest is right.</exception>
    public IEnumerable<BackupItem.Entry> Entries()
    {
        using var body = OpenBody();
        var record = new byte[BackupCodec.HeadBytes + BackupCodec.LongestRecord];
        var totals = new BackupTotals();
        var item = Next(body, record, isFirst: true);
        if (item is BackupItem.Policies) item = Next(body, record);
        for (; item is BackupItem.Entry entry; item = Next(body, record))
        {
            totals = totals.With(entry);
            yield return entry;
        }
        // The header's highest revision may cover deleted keys too, and so exceed every revision in the file.
        if (totals.Keys != Header.Totals.Keys || totals.HighestRevision > Header.Totals.HighestRevision)
            throw new BadBackupException(Name, "it does not hold what its header says");
    }

    /// <summary>
    /// Reads the history policies of the file. Do not call this while its entries are being enumerated.
    /// </summary>
    /// <inheritdoc cref="Entries" path="/exception"/>
    public PolicyTable Policies()
    {
        if (!Header.MayHaveHistories) return PolicyTable.Empty;
        using var body = OpenBody();
        var first = Next(body, new byte[BackupCodec.HeadBytes + BackupCodec.LongestRecord], isFirst: true);
        return (first as BackupItem.Policies)?.Table ?? PolicyTable.Empty;
    }

    /// <summary>
    /// Reads the ids by which clients know the data in this backup. If the file lists none, that is its cluster's id.
    /// </summary>
    /// <inheritdoc cref="Entries" path="/exception"/>
    public IReadOnlyList<DataId> DataIds() =>
        Policies().Restores.DataIds is { Count: > 0 } listed ? listed : [new(Header.ClusterId)];

    public void Dispose() => _file.Dispose();

    private BufferedStream OpenBody()
    {
        _file.Position = _body;
        return new(new BrotliStream(_file, CompressionMode.Decompress, leaveOpen: true), Piece);
    }

    /// <summary>Positions the file after any stray text that precedes the backup.</summary>
    /// <returns>The first bytes from that position, and the number of bytes skipped.</returns>
    private static (byte[] Head, int Skipped) SkipText(FileStream file)
    {
        var head = new byte[Math.Min(file.Length, StrayText.MaxBytes + BackupHeader.Bytes)];
        file.ReadExactly(head);
        var skipped = StrayText.Before(head);
        file.Position = skipped;
        return (head[skipped..], skipped);
    }

    /// <summary>Checks the records against the SHA-256 digest in the header.</summary>
    /// <returns>The length of any stray text after the records, which the digest does not cover.</returns>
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
            var piece = new byte[Piece];
            for (file.Position = body; file.Position < end; cancellation.ThrowIfCancellationRequested())
            {
                var part = piece.AsSpan(0, (int)Math.Min(piece.Length, end - file.Position));
                file.ReadExactly(part);
                digest.AppendData(part);
            }
            return header.Digest.Span.SequenceEqual(digest.GetHashAndReset());
        }
    }

    /// <summary>
    /// Reads the next record, which must be an entry or the end marker. The first may also be the policies.
    /// </summary>
    private BackupItem Next(Stream body, byte[] record, bool isFirst = false)
    {
        try
        {
            var head = record.AsSpan(0, BackupCodec.HeadBytes);
            body.ReadExactly(head);
            var content = record.AsSpan(head.Length, BackupCodec.LengthOf(head));
            body.ReadExactly(content);
            var item = BackupCodec.Read(head, content);
            return item switch
            {
                BackupItem.Policies when isFirst => item,
                not (BackupItem.Entry or BackupItem.End) =>
                    throw new FormatException("a page ends in the middle of it"),
                BackupItem.End end when end.Totals != Header.Totals || body.ReadByte() != -1 =>
                    throw new FormatException("it does not end as its header says"),
                _ => item,
            };
        }
        catch (Exception e) when (e is FormatException or InvalidDataException or InvalidOperationException
            or EndOfStreamException)
        {
            throw new BadBackupException(Name, e.Message);
        }
    }

    /// <summary>Copies a stream to a temporary file, because a backup is read twice.</summary>
    /// <returns>The file, at its beginning; it is deleted when it is closed.</returns>
    private static async Task<FileStream> SpoolAsync(Stream from, string folder, CancellationToken cancellation)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.Read,
            BufferSize = Piece,
            Options = FileOptions.DeleteOnClose,
        };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        await using var source = from;
        var file = new FileStream(Path.Combine(folder, Path.GetRandomFileName()), options);
        try
        {
            await source.CopyToAsync(file, cancellation);
            await file.FlushAsync(cancellation);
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

/// <summary>Thrown when a file cannot be restored as a backup. The message says why, and what to do.</summary>
internal sealed class BadBackupException(string path, string why)
    : Exception($"'{path}' cannot be restored: {why.TrimEnd('.')}. Use another backup.")
{
    /// <summary>The first bytes of the rejected file, from which a caller may recognize its actual format.</summary>
    public ReadOnlyMemory<byte> Head { get; init; }
}
