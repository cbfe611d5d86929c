using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// A watchdog process that ends the command of 'kv lock' if kv cannot, because kv was killed or is suspended while its
/// lease runs out. After each renewal, kv sends it the new deadline on the monotonic clock, which all processes share.
/// </summary>
/// <remarks>A process group would not do, because the command could not read the terminal.</remarks>
internal sealed class LockGuard(Process process) : IDisposable
{
    /// <summary>The only argument of the guard's process.</summary>
    public const string Argument = "--guard-lock";

    private readonly Lock _gate = new();

    /// <summary>
    /// Starts the guard process and waits until it is ready for input. It would otherwise begin with an outdated
    /// deadline.
    /// </summary>
    /// <exception cref="CliException">It did not start.</exception>
    public static async Task<LockGuard> StartAsync(CancellationToken cancellation)
    {
        var kv = DotnetProgram.CommandFor(typeof(LockGuard).Assembly.Location);
        var process = Process.Start(
            new ProcessStartInfo(kv[0], [.. kv[1..], Argument])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["DOTNET_EnableDiagnostics"] = "0" }, // a killed runtime leaves its sockets in /tmp
            })!;
        if (await process.StandardOutput.ReadLineAsync(cancellation) is not null) return new(process);
        var reason = await process.StandardError.ReadToEndAsync(cancellation);
        throw new CliException(ExitCode.Internal, $"The process that guards the command did not start. {reason}");
    }

    /// <summary>The entry point of the guard process.</summary>
    public static async Task<int> RunAsync(Terminal terminal)
    {
        // Out of kv's process group, so that neither Ctrl-C nor Ctrl-Z reaches it.
        if (!OperatingSystem.IsWindows()) _ = NewSession();
        terminal.Out.WriteLine();
        if (await terminal.In.ReadLineAsync() is not { } first || first.EndsWith(' ')) return ExitCode.Ok;
        var numbers = first.Split(' ').Select(Number).ToArray();
        var (tree, windDown) = (new ProcessTree((int)numbers[2], terminal.Time), TimeSpan.FromTicks(numbers[0]));
        var deadline = numbers[1];
        var reading = Task.Run(async () =>
        {
            while (await terminal.In.ReadLineAsync() is { } line)
                if (line.Split(' ', 2) is [var id, var began]) tree.AddLeftover((int)Number(id), began);
                else Volatile.Write(ref deadline, Number(line));
        });
        // Leave kv the first quarter of the grace period to end the command itself.
        TimeSpan Left() =>
            terminal.Time.GetElapsedTime(terminal.Time.GetTimestamp(), Volatile.Read(ref deadline)) + (windDown / 4);
        while (!reading.IsCompleted && Left() > TimeSpan.Zero)
            await KeySignal.EndOfAsync(reading, Left(), terminal.Time, CancellationToken.None);
        if (!reading.IsCompleted) terminal.Error.WriteLine(Argument);
        await tree.EndAsync(windDown * 3 / 4);
        return ExitCode.Ok;
    }

    /// <summary>
    /// Starts the command and sends its process id to the guard process. The rest of that message is sent beforehand,
    /// to minimize the time in which the command is unguarded.
    /// </summary>
    public ChildProcess Run(Func<ChildProcess> start, LockLease lease, TimeSpan windDown)
    {
        lock (_gate)
        {
            lease.Renewed = () => Send($"{lease.Deadline}\n");
            Send($"{windDown.Ticks} {lease.Deadline} ");
            try
            {
                var command = start();
                Send($"{command.Id}\n");
                return command;
            }
            catch (System.ComponentModel.Win32Exception e)
            {
                process.Kill(); // a renewal would complete its line
                throw CliException.Usage(e.Message);
            }
        }
    }

    /// <summary>Tells the guard process of a process that it cannot find through its parent.</summary>
    public void AddLeftover(int id, string began) => Send($"{id} {began}\n");

    /// <summary>Stops the guard process.</summary>
    /// <returns>Whether the guard had begun to end the command.</returns>
    public async Task<bool> DismissAsync()
    {
        process.Kill();
        return (await process.StandardError.ReadToEndAsync()).Contains(Argument, StringComparison.Ordinal);
    }

    public void Dispose() => process.Dispose();

    private void Send(string text)
    {
        lock (_gate)
        {
            try
            {
                process.StandardInput.Write(text);
            }
            catch (Exception e) when (e is IOException or InvalidOperationException)
            {
                // The guard has ended; kv itself still ends the command.
            }
        }
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    [DllImport("libc", EntryPoint = "setsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int NewSession();
}
