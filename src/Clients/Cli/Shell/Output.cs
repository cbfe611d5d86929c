using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Standard output. A failed write ends the command, however the command handles other failures: its results
/// would be lost.
/// </summary>
/// <param name="isOptional">Whether write errors are ignored, as for messages on standard error.</param>
internal sealed class Output(Stream inner, bool isOptional = false) : Stream
{
    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>
    /// Opens standard output. A pipe is opened directly, because .NET's console stream ignores a closed pipe. A file
    /// keeps the console stream, which shares its position with other writers.
    /// </summary>
    public static Output OfProcess()
    {
        var usual = Console.OpenStandardOutput();
        if (!Console.IsOutputRedirected || OperatingSystem.IsWindows()) return new(usual);
        var handle = new SafeFileHandle(1, ownsHandle: false);
        var direct = new FileStream(handle, FileAccess.Write, bufferSize: 0);
        return new(direct.CanSeek ? usual : direct);
    }

    public static Output OfErrors() =>
        new(IsGiven(2) ? Console.OpenStandardError() : Null, isOptional: true);

    /// <summary>
    /// Whether a descriptor was inherited from the caller. After <c>>&amp;-</c> or <c>2>&amp;-</c> it was not, and its
    /// number may now belong to a file or connection of this process. Those are recognized by their close-on-exec flag.
    /// </summary>
    public static bool IsGiven(int descriptor)
    {
        const int GetFlags = 1;
        const int CloseOnExec = 1;
        return OperatingSystem.IsWindows() || (Control(descriptor, GetFlags) & CloseOnExec) == 0;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        try
        {
            inner.Write(buffer);
        }
        catch (Exception e) when (isOptional && IsFailure(e))
        {
            // The reader of the messages is gone, or the disk is full. The command itself is not affected.
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw new OutputLostException(e);
        }

        // UnauthorizedAccessException means that the descriptor was opened read-only.
        static bool IsFailure(Exception e) => e is IOException or UnauthorizedAccessException;
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override Task WriteAsync(
        byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <returns>-1 if the descriptor is closed.</returns>
    [DllImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(int descriptor, int command);
}

/// <summary>
/// Standard output of a command that must not end halfway, such as a restart: a failure is reported at the end.
/// </summary>
internal sealed class DeferredErrorWriter(TextWriter inner) : TextWriter
{
    private readonly Lock _gate = new();
    private OutputLostException? _lost;

    public override Encoding Encoding => inner.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(string? value)
    {
        lock (_gate)
        {
            if (_lost is not null) return;
            try
            {
                inner.Write(value);
            }
            catch (OutputLostException e)
            {
                _lost = e;
            }
        }
    }

    public override void WriteLine(string? value) => Write(value + NewLine);

    /// <exception cref="OutputLostException">Not everything was written.</exception>
    public void Check()
    {
        if (_lost is { } lost) throw lost;
    }
}

/// <summary>
/// A write to standard output failed. This is not an IOException, which callers would take for a network or file error,
/// and retry.
/// </summary>
internal sealed class OutputLostException(Exception cause) : Exception(cause.Message, cause)
{
    /// <summary>EPIPE: the reader closed the pipe.</summary>
    private const int BrokenPipe = 32;

    public bool IsPipeClosed => InnerException!.HResult == BrokenPipe;
}
