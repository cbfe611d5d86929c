using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Reads keys one by one. A waiting reader is interrupted by a signal or a change of the window size.
/// </summary>
/// <param name="read">Blocks until a key is pressed.</param>
/// <param name="isPressed">Whether a key can be read without waiting.</param>
internal sealed class Keyboard(Func<ConsoleKeyInfo> read, Func<bool> isPressed) : IDisposable
{
    private const int StandardInput = 0;

    private TaskCompletionSource _resized = New();
    private Task<ConsoleKeyInfo>? _pending;
    private PosixSignalRegistration? _listening;

    public static Keyboard OfConsole() => new(
        () =>
        {
            UseUtf8();
            return ReadConsole();
        },
        () =>
        {
            UseUtf8();
            return Console.KeyAvailable;
        });

    /// <summary>Whether more keystrokes are waiting, as during a paste, so that redrawing can be postponed.</summary>
    public bool IsPressed => _pending is { IsCompleted: true } || (_pending is null && isPressed());

    /// <summary>
    /// Turns off the terminal's own echo. It otherwise stays on until the first read, so an early keystroke would
    /// appear twice.
    /// </summary>
    public void StopEcho() => _ = IsPressed; // looking for a key makes the framework set up the terminal

    /// <returns>A key that was already pressed; null if there is none.</returns>
    public ConsoleKeyInfo? TakePressed() => _pending is null && isPressed() ? read() : null;

    /// <returns>Null if the window size has changed.</returns>
    public async Task<ConsoleKeyInfo?> NextAsync(CancellationToken cancellation)
    {
        if (!OperatingSystem.IsWindows())
            _listening ??= PosixSignalRegistration.Create(PosixSignal.SIGWINCH, _ => Resize());
        // On a thread of its own: the read cannot be canceled, only left to the next caller.
        var key = _pending ??= Task.Factory.StartNew(
            read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var resized = _resized;
        if (await Task.WhenAny(key, resized.Task).WaitAsync(cancellation) == resized.Task && !key.IsCompleted)
        {
            Interlocked.CompareExchange(ref _resized, New(), resized);
            return null;
        }
        _pending = null;
        return await key;
    }

    /// <summary>
    /// Reads console input as UTF-8, like the output, even if the locale names another encoding, as it often does in
    /// containers and over SSH. Windows passes characters, not bytes, and needs no setting.
    /// </summary>
    private static void UseUtf8()
    {
        if (!OperatingSystem.IsWindows() && Console.InputEncoding is not UTF8Encoding)
            Console.InputEncoding = new UTF8Encoding(false);
    }

    // Alt is sent as an escape before the key; the framework combines the two only if nothing follows yet.
    private static ConsoleKeyInfo ReadConsole()
    {
        var key = ReadKey();
        if (key.Key != ConsoleKey.Escape || key.Modifiers != 0 || !Console.KeyAvailable) return key;
        var next = ReadKey();
        var (shift, control) = (ConsoleModifiers.Shift, ConsoleModifiers.Control);
        var held = next.Modifiers;
        return new(next.KeyChar, next.Key, held.HasFlag(shift), alt: true, held.HasFlag(control));
    }

    /// <summary>
    /// Reads a key, and detects a closed terminal, for which .NET would return characters without a key code forever.
    /// </summary>
    /// <exception cref="OperationCanceledException">The terminal was closed.</exception>
    private static ConsoleKeyInfo ReadKey()
    {
        var key = Console.ReadKey(intercept: true);
        var isClosed = key.Key == ConsoleKey.None && !OperatingSystem.IsWindows() && IsTerminal(StandardInput) == 0;
        return isClosed ? throw new OperationCanceledException("The terminal was closed.") : key;
    }

    [DllImport("libc", EntryPoint = "isatty")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int IsTerminal(int descriptor);

    public void Resize() => Volatile.Read(ref _resized).TrySetResult();

    public void Dispose() => _listening?.Dispose();

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
