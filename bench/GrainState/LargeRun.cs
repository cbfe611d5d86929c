using System.Diagnostics;
using Microsoft.Extensions.Configuration;

namespace OrleansKv.GrainState;

/// <summary>
/// States that outgrow a value: the log of an event-sourced grain, the subscribers of a stream, and a state that does
/// not compress. Three silos run as processes, and are killed while that state is being written. Afterwards all three
/// must be whole, and the chunks of the interrupted write must disappear.
/// </summary>
/// <remarks>--events 50000  --subscribers 25000  --megabytes 45 (random bytes)  --ports 4200 (the first of 6)</remarks>
internal static class LargeRun
{
    public static async Task RunAsync(string home, IConfiguration settings)
    {
        await using var servers = await Servers.StartAsync(home, redis: false, postgreSql: false);
        var (events, subscribers) = (settings.GetValue("events", 50_000), settings.GetValue("subscribers", 25_000));
        var bytes = settings.GetValue("megabytes", 45) * 1_000_000;
        var silos = await StartAsync();
        await AskAsync($"raise {events - 1}");
        await AskAsync("raise 1");
        await AskAsync($"subscribe {subscribers}");
        await AskAsync($"write {bytes}");
        await AskAsync($"write {bytes}");
        await AskAsync($"interrupt {bytes}");
        foreach (var silo in silos) silo.Kill();
        await Task.WhenAll(silos.Select(silo => silo.WaitForExitAsync()));
        Console.WriteLine("all silos were killed");
        silos = await StartAsync();
        await AskAsync("raise 1");
        await AskAsync("read 0");
        await AskAsync($"publish {subscribers}");
        await AskAsync("swept 0");
        await AskAsync("write 1");

        async Task<Process[]> StartAsync()
        {
            var all = Enumerable.Range(0, LargeSilo.Silos).Select(number => servers.Run(
                Environment.ProcessPath!, typeof(LargeRun).Assembly.Location, servers.Folder, "large-silo", "--silo",
                $"{number}", "--data", servers.Folder, "--ports", settings.GetValue("ports", "4200"))).ToArray();
            foreach (var silo in all)
            {
                silo.ErrorDataReceived += (_, line) => Console.Error.WriteLine(line.Data);
                silo.BeginErrorReadLine();
            }
            await Task.WhenAll(all.Select(ReadAsync));
            return all;
        }

        async Task AskAsync(string command)
        {
            var start = Stopwatch.GetTimestamp();
            await silos[0].StandardInput.WriteLineAsync(command);
            var answer = await ReadAsync(silos[0]);
            Console.WriteLine($"{command}: {answer} ({Stopwatch.GetElapsedTime(start).TotalSeconds:0.00} s)");
        }
    }

    private static async Task<string> ReadAsync(Process silo) =>
        await silo.StandardOutput.ReadLineAsync() ?? throw new IOException("A silo has ended.");
}
