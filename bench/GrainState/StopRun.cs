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
/// --systems store,redis  --grains 100000  --rounds 2  --turns 1  --timeout 30 (of a stop, in seconds)
/// --directory true (the system's own grain directory; false: that of Orleans; "true,false": both in turns)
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

    /// <summary>The processor seconds that each silo has last reported.</summary>
    private readonly Dictionary<Process, double> _used = [];

    /// <summary>Processor time of all silos so far, and of Redis.</summary>
    private double ProcessorSeconds => _used.Values.Sum()
        + (isRedis ? Process.GetProcessById(servers.RedisProcess).TotalProcessorTime.TotalSeconds : 0);

    public static async Task RunAsync(string home, IConfiguration settings, string[] arguments)
    {
        var setups = settings.GetValue("directory", "true").Split(',').SelectMany(
            _ => settings.GetValue("systems", "store,redis").Split(','), (directory, system) => (system, directory));
        for (var turn = 0; turn < settings.GetValue("turns", 1); turn++)
            foreach (var (system, directory) in turn % 2 == 0 ? setups : setups.Reverse())
            {
                await using var servers = await Servers.StartAsync(home, redis: system == "redis", postgreSql: false);
                if (system == "redis" && servers.Redis is null) continue;
                await new StopRun(settings, [.. arguments, "--directory", directory], servers, system == "redis")
                    .RunAsync($"{system} with {(bool.Parse(directory) ? "its" : "Orleans'")} directory");
            }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int process, int signal);

    private async Task RunAsync(string setup)
    {
        await StartAsync();
        var activation = await MeasureAsync(() => ChangeAsync(1));
        for (var round = 1; round <= settings.GetValue("rounds", 2); round++)
        {
            var stop = await MeasureAsync(StopAsync);
            var (codes, lost) = (string.Join(' ', _silos.Select(silo => silo.ExitCode)), 0);
            await StartAsync();
            var next = await MeasureAsync(async () => lost = await ChangeAsync(round + 1));
            Console.WriteLine(
                $"{setup}, round {round}: {_grains:N0} grains activated in {activation}, stopped in {stop}, "
                + $"activated again in {next}, exit codes {codes}, lost {lost:N0}");
            activation = next;
        }
    }

    private async Task<string> MeasureAsync(Func<Task> work)
    {
        var (since, used) = (Stopwatch.GetTimestamp(), ProcessorSeconds);
        await work();
        return $"{Stopwatch.GetElapsedTime(since).TotalSeconds:0.0} s ({ProcessorSeconds - used:0.0} processor s)";
    }

    private async Task StopAsync()
    {
        foreach (var step in settings.GetValue("steps", "").Split(';', StringSplitOptions.RemoveEmptyEntries))
            await TakeAsync(step.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        foreach (var silo in _silos.Where(silo => !silo.HasExited)) _ = Kill(silo.Id, Signals["term"]);
        foreach (var silo in _silos)
        {
            while (await silo.StandardOutput.ReadLineAsync() is { } line) Note(silo, line);
            await silo.WaitForExitAsync();
        }
    }

    /// <returns>How many changes the silos have found to be lost.</returns>
    private async Task<int> ReadAllAsync()
    {
        var lost = 0;
        foreach (var silo in _silos)
            lost += Note(
                silo,
                await silo.StandardOutput.ReadLineAsync()
                ?? throw new IOException("A silo has ended: run with --log true."));
        return lost;
    }

    private int Note(Process silo, string line)
    {
        var words = line.Split(' ');
        _used[silo] = double.Parse(words[1], CultureInfo.InvariantCulture);
        return int.Parse(words[0], CultureInfo.InvariantCulture);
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

    private Task<int> StartAsync()
    {
        for (var number = 0; number < _silos.Length; number++) Start(number);
        return ReadAllAsync();
    }

    private void Start(int number)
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
    }

    /// <summary>Each silo gets an equal share of the grains.</summary>
    private async Task<int> ChangeAsync(int round)
    {
        foreach (var (i, silo) in _silos.Index())
            await silo.StandardInput.WriteLineAsync(
                $"{round} {_grains * i / _silos.Length} {_grains * (i + 1) / _silos.Length}");
        return await ReadAllAsync();
    }
}
