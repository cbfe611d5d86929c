using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using OrleansKv.Cli.Locks;

namespace OrleansKv.Cli.Queues;

/// <summary>
/// The command that does a job. The job reaches it only through standard input and environment variables, so no shell
/// ever parses the job's text.
/// </summary>
internal sealed class JobCommand(IReadOnlyList<byte[]> words, TimeProvider time)
{
    /// <summary>How long a canceled command has between SIGTERM and SIGKILL.</summary>
    private static readonly TimeSpan WindDown = TimeSpan.FromSeconds(5);

    /// <summary>Rejects a program that cannot be started, which would turn every job into a dead letter.</summary>
    /// <param name="searchPath">The value of PATH.</param>
    /// <exception cref="CliException">There is no such executable file.</exception>
    public void CheckProgram(string? searchPath)
    {
        var name = Encoding.UTF8.GetString(words[0]);
        var places = Path.GetFileName(name) == name ? (searchPath ?? "/bin:/usr/bin").Split(Path.PathSeparator) : [""];
        if (!places.Any(folder => IsExecutable(Path.Combine(folder, name))))
            throw CliException.Usage(
                $"'{Print.Visible(name)}' is not an executable program. To use a shell's syntax, write sh -c '...'.");
    }

    /// <summary>Runs the command, and returns if it exits with 0.</summary>
    /// <param name="cancellation">Ends the command together with the processes that it has started.</param>
    /// <exception cref="CliException">The command has failed.</exception>
    public async Task RunAsync(ClaimedJob job, CancellationToken cancellation)
    {
        var variables = new Dictionary<string, string>
        {
            ["KV_JOB_KEY"] = job.Key,
            ["KV_JOB_ATTEMPT"] = job.Attempt.ToString(CultureInfo.InvariantCulture),
            ["KV_JOB_TYPE"] = job.Value.ContentType,
            ["KV_JOB_RECEIPT"] = job.Receipt,
        };
        SafeFileHandle.CreateAnonymousPipe(out var readEnd, out var writeEnd);
        _ = Task.Run(() => Feed(writeEnd, job.Value.Bytes), CancellationToken.None);
        ChildProcess child;
        using (readEnd) child = ChildProcess.Start(words, variables, readEnd);
        await ((Task)child.Exit).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!child.Exit.IsCompleted) await EndAsync(child);
        var exit = await child.Exit;
        if (exit.Code == 0) return;
        throw new CliException(
            exit.Code,
            exit.KilledBy is { } signal
                ? $"The command was ended by signal {signal}."
                : $"The command exited with {exit.Code}.");
    }

    private static bool IsExecutable(string path) => OperatingSystem.IsWindows()
        ? File.Exists(path) || File.Exists(path + ".exe")
        : File.Exists(path) && (File.GetUnixFileMode(path)
            & (UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)) != 0;

    private static void Feed(SafeFileHandle pipe, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            using var stream = new FileStream(pipe, FileAccess.Write, bufferSize: 0);
            stream.Write(bytes.Span);
        }
        catch (IOException)
        {
            // The command has not read its input, which it need not.
        }
    }

    private async Task EndAsync(ChildProcess child)
    {
        var group = OperatingSystem.IsWindows() ? child.Id : -child.Id;
        Signal.Send(group, Signal.Terminate);
        await KeySignal.EndOfAsync(child.Exit, WindDown, time, CancellationToken.None);
        Signal.Send(group, Signal.Kill);
    }
}
