using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>The position in a write-ahead log at which its last known record ends, and the bytes before it.</summary>
/// <remarks>
/// RocksDB keeps writing at its own offset after a log was truncated. That restores the file's size, but leaves zeros
/// in place of the removed bytes, which always include the end of the previous record. Not thread-safe.
/// </remarks>
internal sealed class LogTail : IDisposable
{
    /// <summary>Covers the checksum that ends every commit, but is shorter than a log's first record.</summary>
    private const int TailBytes = 16;

    /// <summary>Up to this size, one read of a whole record costs less than a second system call.</summary>
    private const int SmallRecordBytes = 8192;

    private readonly SafeFileHandle _file;
    private readonly byte[] _pathBytes;

    /// <summary>The identity of the open file, so that a commit needs only one system call to compare it.</summary>
    private readonly (ulong Device, ulong Inode)? _identity;
    private readonly byte[] _buffer = new byte[TailBytes + SmallRecordBytes];
    private readonly long _start;
    private UInt128 _tail;

    private LogTail(string path, SafeFileHandle file, long end, UInt128 tail)
    {
        Path = path;
        _file = file;
        _pathBytes = Encoding.UTF8.GetBytes(path + '\0');
        var identity = FileIdentity.Of(_pathBytes);
        _identity = FileIdentity.IsGoneFromPath(file, path) ? null : identity;
        _start = End = end;
        _tail = tail;
    }

    public string Path { get; }

    /// <summary>The offset at which the last known record ends.</summary>
    public long End { get; private set; }

    /// <summary>Whether the file was deleted, renamed or replaced.</summary>
    public bool IsGoneFromPath =>
        (_identity is null || FileIdentity.Of(_pathBytes) != _identity) && FileIdentity.IsGoneFromPath(_file, Path);

    /// <summary>Whether the last bytes of the last known record are unchanged.</summary>
    public bool IsIntact => ReadTail(_file, End) == _tail;

    /// <summary>Whether nothing was appended to the log after the position at which it was opened.</summary>
    public bool IsUnused => End == _start && RandomAccess.GetLength(_file) == _start;

    /// <summary>Opens a new log after its first record, which names the previous log and is not a commit.</summary>
    /// <returns>Null if the file or that record is missing.</returns>
    public static LogTail? OpenAtStart(string path) => Open(path, LogCheck.EndOfFirstRecord);

    /// <summary>Opens a log at its end. No write may be in progress.</summary>
    /// <returns>Null if the file is missing or has no record.</returns>
    public static LogTail? OpenAtEnd(string path) => Open(path, RandomAccess.GetLength);

    /// <summary>Moves past a write batch of this size, if the log has it and the previous record is intact.</summary>
    public bool TryAdvance(long batchBytes)
    {
        var end = LogCheck.EndAfter(End, batchBytes);
        if (ReadTailIfIntact(end) is not { } tail) return false;
        End = end;
        _tail = tail;
        return true;
    }

    public void Dispose() => _file.Dispose();

    /// <returns>The bytes before a later offset; null if they are missing, or the known record is damaged.</returns>
    private UInt128? ReadTailIfIntact(long end)
    {
        if (end - End > SmallRecordBytes) return IsIntact ? ReadTail(_file, end) : null;
        var bytes = _buffer.AsSpan(0, TailBytes + (int)(end - End));
        if (RandomAccess.Read(_file, bytes, End - TailBytes) < bytes.Length) return null;
        return BitConverter.ToUInt128(bytes) == _tail ? BitConverter.ToUInt128(bytes[^TailBytes..]) : null;
    }

    private static LogTail? Open(string path, Func<SafeFileHandle, long> findEnd)
    {
        SafeFileHandle? file = null;
        try
        {
            file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            var end = findEnd(file);
            if (ReadTail(file, end) is not { } tail) return null;
            var log = new LogTail(path, file, end, tail);
            file = null;
            return log;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <returns>The bytes before the offset; null if the file does not have them.</returns>
    private static UInt128? ReadTail(SafeFileHandle file, long end)
    {
        Span<byte> tail = stackalloc byte[TailBytes];
        if (end < TailBytes || RandomAccess.Read(file, tail, end - TailBytes) < TailBytes) return null;
        return BitConverter.ToUInt128(tail);
    }
}
