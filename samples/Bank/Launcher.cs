using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Bank;

/// <summary>Runs the three silos as processes, and starts one again if it ends, as an orchestrator would.</summary>
internal static class Launcher
{
    private const int Terminate = 15;

    /// <summary>A silo that ends sooner could not start, and would not the next time.</summary>
    private static readonly TimeSpan ShortestLife = TimeSpan.FromSeconds(5);

    public static async Task<int> RunAsync(string[] arguments, int firstPort)
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        Console.WriteLine($"The bank:  http://localhost:{firstPort}, also on the next two ports");
        Console.WriteLine($"The store: http://localhost:{firstPort + 9}/_/ui?application=bank#/keys");
        Console.WriteLine("Kill a silo, or all of them, and watch the balances. Ctrl+C stops the bank.");
        var codes = await Task.WhenAll(Enumerable.Range(0, 3).Select(number => KeepAsync(number, arguments, stop)));
        return codes.Max();

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private static async Task<int> KeepAsync(int number, string[] arguments, CancellationTokenSource stop)
    {
        while (true)
        {
            var started = Stopwatch.GetTimestamp();
            using var silo = Process.Start(
                Environment.ProcessPath!, [typeof(Launcher).Assembly.Location, .. arguments, "--silo", $"{number}"]);
            Console.WriteLine($"Silo {number} is process {silo.Id}.");
            // On Windows, Ctrl+C reaches every process of the console.
            await using (stop.Token.Register(() => _ = OperatingSystem.IsWindows() ? 0 : Kill(silo.Id, Terminate)))
                await silo.WaitForExitAsync();
            if (stop.IsCancellationRequested) return 0;
            if (silo.ExitCode == 128 + 9 || Stopwatch.GetElapsedTime(started) > ShortestLife) continue;
            await stop.CancelAsync();
            return 1;
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int process, int signal);
}
