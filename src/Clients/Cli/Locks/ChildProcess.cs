using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// A command that starts as if the caller of kv had started it. <see cref="Process"/> cannot do that on Unix: it
/// leaves SIGPIPE ignored and the open file limit raised, and changes bytes that are not UTF-8.
/// </summary>
internal sealed record ChildProcess(int Id, Task<ChildExit> Exit)
{
    /// <summary>A buffer size that fits the types of posix_spawn, sigset_t and sigaction in every C library.</summary>
    private const int OpaqueBytes = 1024;

    private const nint Default = 0, Ignore = 1;

    private static int OpenFilesLimit => OperatingSystem.IsLinux() ? 7 : 8;

    /// <summary>
    /// Starts the command. On Unix, <see cref="Process"/> no longer notices the exit of any child of kv after this
    /// call.
    /// </summary>
    /// <param name="variables">Added to the environment.</param>
    /// <param name="input">
    /// The command's standard input; null to inherit kv's. A command with its own input is detached from the keyboard:
    /// it leads a new process group, so Ctrl-C reaches only kv.
    /// </param>
    /// <exception cref="Win32Exception">It could not be started.</exception>
    public static ChildProcess Start(
        IReadOnlyList<byte[]> command, IReadOnlyDictionary<string, string> variables, SafeFileHandle? input = null)
    {
        if (OperatingSystem.IsWindows())
            return StartOnWindows([.. command.Select(Encoding.UTF8.GetString)], variables, input);
        // env searches the PATH as a shell does, and has its exit codes 126 and 127. But it would take a path with '='
        // for a variable, and run nothing: nice runs that one.
        var runner = (command[0].Contains((byte)'=') ? "/usr/bin/env -- nice -n 0 --" : "/usr/bin/env --").Split(' ');
        // As process 1, or if the caller ignores SIGCHLD, the runtime would collect the exit code and drop it.
        _ = SetHandler(Signal.Child, Default);
        var handler = new byte[OpaqueBytes];
        _ = SetAction(Signal.Terminate, null, handler);
        if (Inheritance.Ignores("TERM")) _ = SetHandler(Signal.Terminate, Ignore);
        var id = Spawn(
            [.. runner.Select(Encoding.UTF8.GetBytes), .. command], Inheritance.Variables(variables), input);
        // The runtime has one handler for all signals, but does not install it for those that the caller ignores. A
        // command may handle them all the same, as a service under nohup does SIGHUP.
        foreach (var signal in ProcessTree.Passed) _ = SetAction(signal, handler, null);
        return new(id, Task.Factory.StartNew(
            () => WaitFor(id), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
    }

    [SupportedOSPlatform("windows")]
    private static ChildProcess StartOnWindows(
        string[] command, IReadOnlyDictionary<string, string> variables, SafeFileHandle? input)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            StandardInputHandle = input,
            CreateNewProcessGroup = input is not null,
        };
        foreach (var (name, value) in variables) start.Environment[name] = value;
        var started = Process.Start(start)!;
        return new(started.Id, WaitAsync(started));

        static async Task<ChildExit> WaitAsync(Process process)
        {
            using var owned = process;
            await process.WaitForExitAsync();
            return new(process.ExitCode);
        }
    }

    private static int Spawn(List<byte[]> arguments, List<byte[]> variables, SafeFileHandle? input)
    {
        const short NewGroup = 2, ResetSignals = 4; // POSIX_SPAWN_SETPGROUP, POSIX_SPAWN_SETSIGDEF
        nint[] argv = [.. arguments.Select(Copy), 0], envp = [.. variables.Select(Copy), 0];
        var attributes = Marshal.AllocHGlobal(OpaqueBytes);
        _ = InitAttributes(attributes);
        _ = SetFlags(attributes, input is null ? ResetSignals : (short)(ResetSignals | NewGroup));
        var actions = Marshal.AllocHGlobal(OpaqueBytes);
        _ = InitActions(actions);
        if (input is not null) _ = AddDuplicate(actions, (int)input.DangerousGetHandle(), 0);
        _ = SetDefaultSignals(attributes, SignalsToReset());
        // posix_spawn cannot set the child's open file limit, so kv briefly adopts its caller's limit for the child to
        // inherit.
        _ = GetLimit(OpenFilesLimit, out var own);
        _ = SetLimit(OpenFilesLimit, own with { Soft = Inheritance.OpenFiles(own.Hard) ?? own.Soft });
        var error = PosixSpawn(out var id, argv[0], actions, attributes, argv, envp);
        _ = SetLimit(OpenFilesLimit, own);
        _ = DestroyAttributes(attributes);
        _ = DestroyActions(actions);
        foreach (var memory in argv.Concat(envp).Concat([attributes, actions])) Marshal.FreeHGlobal(memory);
        return error == 0 ? id : throw new Win32Exception(error);
    }

    /// <summary>
    /// Returns the signals to reset to their defaults in the child. One is SIGPIPE, which .NET ignores, so a pipeline
    /// into head would print an error. The others are glibc's two internal signals, which it would leave ignored.
    /// </summary>
    private static ulong[] SignalsToReset()
    {
        var set = new ulong[OpaqueBytes / sizeof(ulong)];
        if (!Inheritance.Ignores("PIPE")) set[0] |= Bit(Signal.BrokenPipe);
        if (OperatingSystem.IsLinux()) set[0] |= Bit(32) | Bit(33);
        return set;

        static ulong Bit(int signal) => 1UL << (signal - 1);
    }

    /// <summary>
    /// Waits for a child and returns its exit code. Meanwhile it reaps other children: the lock's guard process, and
    /// the orphans that kv has adopted.
    /// </summary>
    private static ChildExit WaitFor(int id)
    {
        const int AnyChild = -1, Interrupted = 4, SignalBits = 0x7F;
        // One thread must accept the signals that the caller has blocked: the command may unblock them.
        _ = SetThreadMask(OperatingSystem.IsLinux() ? 2 : 3, new byte[OpaqueBytes], null);
        while (true)
        {
            var ended = WaitForChild(AnyChild, out var status, 0);
            if (ended == id && (status & SignalBits) is > 0 and var signal) return new(128 + signal, signal);
            if (ended == id) return new((status >> 8) & 0xFF);
            if (ended < 0 && Marshal.GetLastPInvokeError() is not Interrupted and var error)
                throw new Win32Exception(error);
        }
    }

    private static nint Copy(byte[] text)
    {
        var memory = Marshal.AllocHGlobal(text.Length + 1);
        Marshal.Copy([.. text, (byte)0], 0, memory, text.Length + 1);
        return memory;
    }

    [DllImport("libc", EntryPoint = "posix_spawn")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int PosixSpawn(
        out int id, nint path, nint actions, nint attributes, nint[] argv, nint[] envp);

    [DllImport("libc", EntryPoint = "posix_spawnattr_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int InitAttributes(nint attributes);

    [DllImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int DestroyAttributes(nint attributes);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetFlags(nint attributes, short flags);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetDefaultSignals(nint attributes, ulong[] signals);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int InitActions(nint actions);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int DestroyActions(nint actions);

    [DllImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int AddDuplicate(nint actions, int from, int to);

    [DllImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int WaitForChild(int id, out int status, int options);

    [DllImport("libc", EntryPoint = "getrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetLimit(int resource, out Limit limit);

    [DllImport("libc", EntryPoint = "setrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetLimit(int resource, in Limit limit);

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetHandler(int signal, nint handler);

    [DllImport("libc", EntryPoint = "sigaction")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetAction(int signal, byte[]? action, [Out] byte[]? previous);

    [DllImport("libc", EntryPoint = "pthread_sigmask")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetThreadMask(int how, byte[] signals, byte[]? previous);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limit(nuint Soft, nuint Hard);
}

/// <summary>How a command has ended.</summary>
/// <param name="Code">Its exit code, or 128 + the signal that ended it.</param>
/// <param name="KilledBy">That signal; null if it exited, even with the code of a child that was killed.</param>
internal readonly record struct ChildExit(int Code, int? KilledBy = null);
