using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// Tells a signal to kv's whole process group, as from Ctrl-C or timeout(1), from one to kv alone. .NET does not show
/// the difference, so an idle shell in the same group reports the signals that it gets. For one thread at a time.
/// </summary>
internal sealed class GroupSignals(Process shell, TimeProvider time) : IDisposable
{
    /// <summary>
    /// Prints the number of each signal, and answers each line of input with an empty one. A signal makes read fail, as
    /// the end of the input does.
    /// </summary>
    private const string Script = """
        for signal; do trap "echo $signal; interrupted=1" "$signal"; done
        echo
        while interrupted=; do
          if read -r line; then echo; elif [ -z "$interrupted" ]; then exit; fi
        done
        """;

    /// <summary>The wait for the second step of timeout(1) or systemd, which signal first kv and then all.</summary>
    private static readonly TimeSpan SecondStep = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a report stays valid: kv itself may get the signal in both steps.</summary>
    private static readonly TimeSpan SameRequest = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The timestamp of the last report of each signal.</summary>
    private readonly Dictionary<int, long> _reported = [];
    private Task<List<int>>? _answer;

    /// <returns>Null if there is no shell.</returns>
    public static async Task<GroupSignals?> StartAsync(
        IEnumerable<int> signals, TimeProvider time, CancellationToken cancellation)
    {
        if (OperatingSystem.IsWindows()) return null;
        var start = new ProcessStartInfo("/bin/sh", ["-c", Script, "sh", .. signals.Select(signal => $"{signal}")])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        try
        {
            var shell = Process.Start(start)!;
            await shell.StandardOutput.ReadLineAsync(cancellation);
            return new(shell, time);
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    /// <summary>Whether the group has also received the signal that kv is handling; false if in doubt.</summary>
    public bool HasReceived(int signal) => SpinWait.SpinUntil(() => IsReported(signal), SecondStep);

    /// <summary>Releases the handle. The shell exits with kv, when its input ends.</summary>
    public void Dispose() => shell.Dispose();

    private bool IsReported(int signal)
    {
        _answer ??= AskAsync();
#pragma warning disable RS0030 // a signal handler cannot await
        if (!_answer.Wait(AnswerTimeout)) return false;
        foreach (var received in _answer.Result) _reported[received] = time.GetTimestamp();
#pragma warning restore RS0030
        _answer = null;
        return _reported.TryGetValue(signal, out var last) && time.GetElapsedTime(last) < SameRequest;
    }

    private async Task<List<int>> AskAsync()
    {
        var received = new List<int>();
        try
        {
            await shell.StandardInput.WriteLineAsync();
            while (int.TryParse(await shell.StandardOutput.ReadLineAsync(), CultureInfo.InvariantCulture, out var next))
                received.Add(next);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The shell was killed, or kv is exiting.
        }
        return received;
    }
}
