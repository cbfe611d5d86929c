using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>The files of the write-ahead log on a real disk, beside those of RocksDB.</summary>
/// <param name="folder">The data folder.</param>
/// <param name="throwIfMoved">Null if the log is only read.</param>
internal sealed class LogFolder(string folder, Action? throwIfMoved = null) : ILogFolder
{
    /// <summary>
    /// For a recovery: whether a page that the disk cannot read counts as missing, instead of as an error.
    /// </summary>
    public bool SkipsUnreadablePages { get; init; }

    public ILogFile Create(string name, byte[] content)
    {
        try
        {
            DurableFile.WritePrivate(PathOf(name), content);
            return new OpenFile(folder, PathOf(name), FileAccess.ReadWrite);
        }
        catch (Exception e) when (IsOfDisk(e))
        {
            ThrowIfMoved();
            throw StoreErrors.Rocks(folder, e);
        }
    }

    public ILogFile? OpenToRead(string name)
    {
        try
        {
            return new OpenFile(folder, PathOf(name), FileAccess.Read) { SkipsUnreadablePages = SkipsUnreadablePages };
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (IsOfDisk(e))
        {
            throw StoreErrors.Rocks(folder, e);
        }
    }

    public void ThrowIfMoved() => throwIfMoved?.Invoke();

    public StoreException Lost(string name) => StoreErrors.FilesMissing(folder, $"store/{name}");

    /// <remarks>.NET reports a file that exceeds the process's size limit as an argument out of range.</remarks>
    private static bool IsOfDisk(Exception e) =>
        e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;

    private string PathOf(string name) => Path.Combine(StoreFolder.DatabaseIn(folder), name);

    private sealed unsafe class OpenFile : ILogFile
    {
        /// <summary>
        /// Linux's <c>fdatasync</c>, which .NET does not offer; null on other systems. It is looked up in the whole
        /// process, as RocksDB's call is, so that a preloaded library can replace both.
        /// </summary>
        private static readonly delegate* unmanaged<int, int> SyncData = OperatingSystem.IsLinux()
            ? (delegate* unmanaged<int, int>)NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "fdatasync")
            : null;

        private readonly string _folder;
        private readonly string _path;
        private readonly byte[] _pathBytes;
        private readonly SafeFileHandle _file;

        /// <summary>The identity of the open file, so that a commit needs only one system call to compare it.</summary>
        private readonly (ulong Device, ulong Inode)? _identity;

        public OpenFile(string folder, string path, FileAccess access)
        {
            _folder = folder;
            _path = path;
            _pathBytes = Encoding.UTF8.GetBytes(path + '\0');
            _file = File.OpenHandle(path, FileMode.Open, access, FileShare.ReadWrite | FileShare.Delete);
            var identity = FileIdentity.Of(_pathBytes);
            _identity = FileIdentity.IsGoneFromPath(_file, path) ? null : identity;
        }

        public bool SkipsUnreadablePages { get; init; }

        public long Length
        {
            get => Call(0, static (file, _) => RandomAccess.GetLength(file));
            set => Call(value, static (file, length) =>
            {
                RandomAccess.SetLength(file, length);
                return length;
            });
        }

        public bool IsGoneFromPath =>
            (_identity is null || FileIdentity.Of(_pathBytes) != _identity)
            && FileIdentity.IsGoneFromPath(_file, _path);

        public bool TryRead(Span<byte> buffer, long offset)
        {
            try
            {
                while (!buffer.IsEmpty && RandomAccess.Read(_file, buffer, offset) is > 0 and var read)
                {
                    buffer = buffer[read..];
                    offset += read;
                }
                return buffer.IsEmpty;
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                if (SkipsUnreadablePages) return false;
                throw StoreErrors.Rocks(_folder, e);
            }
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            try
            {
                RandomAccess.Write(_file, bytes, offset);
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                throw StoreErrors.Rocks(_folder, e);
            }
        }

        /// <remarks>A full sync would also commit the file's timestamp, and so the file system's journal.</remarks>
        public void Sync() => Call(0, static (file, _) =>
        {
            if (SyncData is null) RandomAccess.FlushToDisk(file);
            else if (SyncData((int)file.DangerousGetHandle()) != 0)
                throw new IOException(Marshal.GetPInvokeErrorMessage(Marshal.GetLastSystemError()));
            return 0;
        });

        public void Dispose() => _file.Dispose();

        /// <summary>Makes a system call, and turns its failure into a message for the operator.</summary>
        private long Call(long argument, Func<SafeFileHandle, long, long> call)
        {
            try
            {
                return call(_file, argument);
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                throw StoreErrors.Rocks(_folder, e);
            }
        }
    }
}
