using System.Buffers;
using System.IO.Compression;
using System.Security.Cryptography;

namespace OrleansKv.Backups;

/// <summary>Writes a backup file under a temporary name, and renames it once it is complete and synced.</summary>
internal sealed class BackupWriter : IDisposable
{
    private readonly PartFile _part;
    private readonly FileStream _file;
    private readonly SHA256 _digest = SHA256.Create();
    private CryptoStream _hashed;
    private BrotliStream _body;
    private bool _isComplete;

    /// <exception cref="IOException">The file cannot be created, or another backup is writing it.</exception>
    public BackupWriter(string path) : this(new PartFile(path))
    {
    }

    /// <param name="part">The file to write. This writer completes and disposes it.</param>
    public BackupWriter(PartFile part)
    {
        _part = part;
        _file = _part.Stream;
        (_hashed, _body) = Begin();
    }

    /// <summary>
    /// Called with the number of bytes before each write. The callback may throw if the disk has no room.
    /// </summary>
    public Action<int>? BeforeWrite { get; init; }

    /// <summary>Called soon after the backup's snapshot is taken, and again if the backup starts over.</summary>
    public Action? AfterCut { get; init; }

    /// <summary>Discards all records.</summary>
    public void Restart()
    {
        _body.Dispose();
        _hashed.Dispose(); // ends the digest, which then starts over
        _file.SetLength(0);
        (_hashed, _body) = Begin();
    }

    /// <param name="records">Whole records, as a node sent them.</param>
    public ValueTask WriteAsync(ReadOnlyMemory<byte> records, CancellationToken cancellation)
    {
        BeforeWrite?.Invoke(records.Length);
        return _body.WriteAsync(records, cancellation);
    }

    /// <summary>Ends the file, syncs it and renames it.</summary>
    /// <param name="header">Without the digest.</param>
    /// <param name="replace">Whether an older file of the name is replaced; otherwise it is an IOException.</param>
    /// <returns>The size of the file.</returns>
    public long Complete(BackupHeader header, bool replace)
    {
        var end = new ArrayBufferWriter<byte>();
        BackupCodec.Write(end, new BackupItem.End(header.Totals, header.Ended.ToUnixTimeMilliseconds()));
        _body.Write(end.WrittenSpan);
        _body.Dispose();
        _hashed.FlushFinalBlock();
        _file.Position = 0;
        _file.Write((header with { Digest = _digest.Hash! }).ToBytes());
        var bytes = _part.Complete(replace);
        _isComplete = true;
        return bytes;
    }

    /// <summary>Closes the backup file, and deletes it if it is unfinished.</summary>
    public void Dispose()
    {
        try
        {
            _body.Dispose();
            _hashed.Dispose();
        }
        catch (IOException) when (!_isComplete)
        {
            // Disposing flushes the streams, which fails again if the file has failed. It is deleted anyway.
        }
        _digest.Dispose();
        _part.Dispose();
    }

    private (CryptoStream, BrotliStream) Begin()
    {
        _file.Write(new byte[BackupHeader.Bytes]); // no valid header until the file is complete
        var hashed = new CryptoStream(_file, _digest, CryptoStreamMode.Write, leaveOpen: true);
        return (hashed, new(hashed, CompressionLevel.Fastest, leaveOpen: true));
    }
}
