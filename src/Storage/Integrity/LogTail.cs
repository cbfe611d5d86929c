using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>The position in a write-ahead log at which its last known record ends, and the bytes before it.</summary>
/// <remarks>
/// RocksDB keeps writing at its own offset after a log was truncated. That restores the file's size, but leaves zeros
/// in place of the removed bytes, which always include the end of the previous record. Not thread-safe.
/// </remarks>
internal sealed class LogTail : IDisposable
{
    /// <summary>Enough to include the checksum with which every commit ends, and less than the first record.</summary>
    private const int TailBytes = 16;

    private readonly SafeFileHandle _file;
    private readonly long _start;
    private UInt128 _tail;

    private LogTail(string path, SafeFileHandle file, long end, UInt128 tail)
    {
        Path = path;
        _file = file;
        _start = End = end;
        _tail = tail;
    }

    public string Path { get; }

    /// <summary>The offset at which the last known record ends.</summary>
    public long End { get; private set; }

    /// <summary>Whether the file was deleted, renamed or replaced.</summary>
    public bool HasLeft => FileIdentity.HasLeft(_file, Path);

    /// <summary>Whether the last known record still ends as it did.</summary>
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
        if (ReadTail(_file, end) is not { } tail || !IsIntact) return false;
        End = end;
        _tail = tail;
        return true;
    }

    public void Dispose() => _file.Dispose();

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
