using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Configuration;

namespace OrleansKv.GrainState;

/// <summary>
/// Last states at a stop. Silos run as processes; in each round all grains change, the silos are stopped, and the next
/// round counts the changes that were lost. In the first round the states are new, later they exist.
/// </summary>
/// <remarks>
/// --systems store,redis  --grains 100000  --rounds 2  --directory true  --timeout 30 (of a stop, in seconds)
/// --silos 3 (more have no replica)  --ports 4200 (the first of 16)  --log true (shows what the silos log)
/// --steps "term 0; wait 0.3; pause store; wait 3; resume store; exit 0": what happens before all remaining silos get
/// SIGTERM. A step is "wait SECONDS", or term, kill, pause, resume, start or exit (waits for it) with numbers of silos.
/// "store" stands for Redis, or for the silos 1 and 2.
/// </remarks>
internal sealed class StopRun(IConfiguration settings, string[] arguments, Servers servers, bool isRedis)
{
    private static readonly Dictionary<string, int> Signals = new()
    {
        ["term"] = 15,
        ["kill"] = 9,
        ["pause"] = OperatingSystem.IsLinux() ? 19 : 17,
        ["resume"] = OperatingSystem.IsLinux() ? 18 : 19,
    };

    private readonly int _grains = settings.GetValue("grains", 100_000);
    private readonly Process[] _silos = new Process[settings.GetValue("silos", StopSilo.Nodes)];

    public static async Task RunAsync(string home, IConfiguration settings, string[] arguments)
    {
        foreach (var system in settings.GetValue("systems", "store,redis").Split(','))
        {
            await using var servers = await Servers.StartAsync(home, redis: system == "redis", postgreSql: false);
            if (system == "redis" && servers.Redis is null) continue;
            await new StopRun(settings, arguments, servers, system == "redis").RunAsync(system);
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int process, int signal);

    private static async Task<string> ReadAsync(Process silo) =>
        await silo.StandardOutput.ReadLineAsync() ?? throw new IOException("A silo has ended: run with --log true.");

    private async Task RunAsync(string system)
    {
        await StartAsync();
        var (_, activation) = await ChangeAsync(1);
        for (var round = 1; round <= settings.GetValue("rounds", 2); round++)
        {
            var since = Stopwatch.GetTimestamp();
            foreach (var step in settings.GetValue("steps", "").Split(';', StringSplitOptions.RemoveEmptyEntries))
                await TakeAsync(step.Split(' ', StringSplitOptions.RemoveEmptyEntries));
            foreach (var silo in _silos.Where(silo => !silo.HasExited)) _ = Kill(silo.Id, Signals["term"]);
            await Task.WhenAll(_silos.Select(silo => silo.WaitForExitAsync()));
            var (stop, codes) = (Stopwatch.GetElapsedTime(since), string.Join(' ', _silos.Select(s => s.ExitCode)));
            await StartAsync();
            var (lost, next) = await ChangeAsync(round + 1);
            Console.WriteLine(
                $"{system}, round {round}: {_grains:N0} grains activated in {activation.TotalSeconds:0.0} s, "
                + $"stopped in {stop.TotalSeconds:0.0} s, exit codes {codes}, lost {lost:N0}");
            activation = next;
        }
    }

    private async Task TakeAsync(string[] step)
    {
        if (step[0] == "wait")
        {
            await Task.Delay(TimeSpan.FromSeconds(double.Parse(step[1], CultureInfo.InvariantCulture)));
            return;
        }
        if (step is [var name, "store"] && isRedis)
        {
            _ = Kill(servers.RedisProcess, Signals[name]);
            return;
        }
        foreach (var number in step is [_, "store"] ? [1, 2] : step.Skip(1).Select(int.Parse))
            if (step[0] == "start") Start(number);
            else if (step[0] == "exit") await _silos[number].WaitForExitAsync();
            else _ = Kill(_silos[number].Id, Signals[step[0]]);
    }

    private Task<string[]> StartAsync() =>
        Task.WhenAll(Enumerable.Range(0, _silos.Length).Select(number => ReadAsync(Start(number))));

    private Process Start(int number)
    {
        var silo = _silos[number] = servers.Run(
        [
            Environment.ProcessPath!, typeof(StopRun).Assembly.Location, servers.Folder, "silo", "--ports", "4200",
            .. arguments, "--silo", $"{number}", "--data", servers.Folder,
            .. isRedis ? new[] { "--redis", servers.Redis! } : [],
        ]);
        var isShown = settings.GetValue("log", false);
        silo.ErrorDataReceived += (_, line) =>
        {
            if (isShown && line.Data is { } text) Console.Error.WriteLine($"{number}: {text}");
        };
        silo.BeginErrorReadLine();
        return silo;
    }

    /// <summary>Each silo gets an equal share of the grains.</summary>
    private async Task<(int Lost, TimeSpan Time)> ChangeAsync(int round)
    {
        var since = Stopwatch.GetTimestamp();
        foreach (var (i, silo) in _silos.Index())
            await silo.StandardInput.WriteLineAsync(
                $"{round} {_grains * i / _silos.Length} {_grains * (i + 1) / _silos.Length}");
        return ((await Task.WhenAll(_silos.Select(ReadAsync))).Sum(int.Parse), Stopwatch.GetElapsedTime(since));
    }
}
