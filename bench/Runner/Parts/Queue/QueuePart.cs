using System.Diagnostics;
using System.Security.Cryptography;
using OrleansKv.Client;
using OrleansKv.Load;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// Jobs per second through a reliable queue, compared with PostgreSQL in interleaved turns. Each worker pushes a job,
/// claims the oldest one, and acknowledges it.
/// </summary>
internal static class QueuePart
{
    private const int Workers = 16;

    /// <summary>The jobs that are pushed first, so that no claim finds its queue empty.</summary>
    private const int Backlog = 1000;

    /// <summary>The queue that also has many delayed jobs.</summary>
    private const string Crowded = "crowded/";

    public static async Task RunAsync(Options options)
    {
        if (PostgresServers.Version is null)
            throw new BenchException("'queue' needs PostgreSQL. On Debian: apt-get install postgresql");
        var bytes = RandomNumberGenerator.GetBytes(options.ValueBytes);
        var value = new Value(bytes, Value.Binary);
        using var store = new StoreCluster(options);
        await store.StartAsync();
        await using var clients = new ServiceClients(store);
        var home = Path.Combine(options.Home, "queue-postgres");
        if (Directory.Exists(home)) Directory.Delete(home, recursive: true);
        using var servers = new PostgresServers(home, options.Port + 175);
        await servers.StartAsync();
        using var table = new PostgresQueue(servers.Port);
        await table.CreateAsync();

        List<Entrant> entrants =
        [
            new(PostgresServers.Version, () => table.PushAsync(bytes), table.WorkAsync,
                () => servers.Servers.Sum(server => server.CpuWithChildren.Total))
            {
                BeforeTurn = table.VacuumAsync,
            },
        ];
        foreach (var via in options.Via) entrants.Add(await EntrantAsync($"OrleansKv over {via}", via, $"{via}/"));
        await FillAsync(await clients.OverHttp.Value, options.ManyKeys, value);
        entrants.Add(await EntrantAsync($"the same, {options.ManyKeys:N0} jobs delayed", options.Via[^1], Crowded));
        foreach (var entrant in entrants)
        {
            await Parallel.ForAsync(
                0, Backlog, new ParallelOptions { MaxDegreeOfParallelism = Workers },
                async (_, _) => await entrant.Push());
            await TurnAsync(entrant, Workers, entrant == entrants[0] ? options.Seconds : options.WarmSeconds);
        }
        foreach (var workers in options.Clients ?? [Workers]) await CompareAsync(entrants, workers, options);

        async Task<Entrant> EntrantAsync(string name, string via, string queue)
        {
            var client = await (via == Contender.Http ? clients.OverHttp : clients.OverOrleans).Value;
            return new(
                name, () => client.PushAsync(queue, value),
                async () => await client.ClaimAsync(queue) is { } job && await client.AckAsync(job.Receipt),
                () => store.CpuTimes().Sum(server => server.Total));
        }
    }

    /// <summary>Stores delayed jobs by writing their keys in batches, which is much faster than pushing them.</summary>
    private static async Task FillAsync(IKeyValueClient client, long jobs, Value value)
    {
        var due = new UnixTime(DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeMilliseconds());
        var puts = Enumerable.Sequence(1, jobs, 1).Select(number =>
            new BatchOperation.Set(new JobKey(Crowded, JobFolder.Delayed, due, 0, 0, $"{number:D20}").Key.Text, value));
        await Parallel.ForEachAsync(
            puts.Chunk(Limits.PageKeys), new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (batch, stop) => await client.BatchAsync(batch, TimeSpan.FromMinutes(1), stop));
        if ((await client.GetQueueStatusAsync(Crowded)).Delayed != jobs)
            throw new BenchException("Not all delayed jobs were stored");
    }

    private static async Task CompareAsync(List<Entrant> entrants, int workers, Options options)
    {
        var turns = entrants.ToDictionary(entrant => entrant, _ => new List<Figures>());
        for (var round = 0; round < options.Rounds; round++)
            foreach (var entrant in round % 2 == 0 ? entrants : Enumerable.Reverse(entrants))
                turns[entrant].Add(await TurnAsync(entrant, workers, options.Seconds));
        string[] heads =
            [$"{workers} workers", "jobs per second", "as a multiple of PostgreSQL", "server us per job", "client us"];
        Console.WriteLine($"\n{Table.Of(heads, [.. entrants.Select(Row)])}");

        string[] Row(Entrant entrant) =>
        [
            entrant.Name, $"{Quartiles.Of(Rates(entrant))?.Median:N0}",
            $"{Quartiles.OfRatios(Rates(entrant), Rates(entrants[0]))?.Median:0.00}",
            $"{Quartiles.Of(turns[entrant].Select(turn => turn.ServerMicroseconds))?.Median:N0}",
            $"{Quartiles.Of(turns[entrant].Select(turn => turn.ClientMicroseconds))?.Median:N0}",
        ];

        double[] Rates(Entrant entrant) => [.. turns[entrant].Select(turn => turn.JobsPerSecond)];
    }

    private static async Task<Figures> TurnAsync(Entrant entrant, int workers, int seconds)
    {
        await entrant.BeforeTurn();
        var (serverCpu, clientCpu) = (entrant.CpuSeconds(), Environment.CpuUsage.TotalTime);
        var clock = Stopwatch.StartNew();
        var jobs = (await Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync()))).Sum();
        return new(
            jobs / clock.Elapsed.TotalSeconds, (entrant.CpuSeconds() - serverCpu) * 1e6 / jobs,
            (Environment.CpuUsage.TotalTime - clientCpu).TotalMicroseconds / jobs);

        async Task<int> WorkAsync()
        {
            var done = 0;
            for (; clock.Elapsed.TotalSeconds < seconds; done++)
            {
                await entrant.Push();
                if (!await entrant.Work()) throw new BenchException($"{entrant.Name} has failed to deliver a job");
            }
            return done;
        }
    }

    /// <summary>One queue under test.</summary>
    /// <param name="Work">Claims a job and acknowledges it. Returns whether both succeeded.</param>
    /// <param name="CpuSeconds">Returns the CPU time of the queue's servers so far.</param>
    private sealed record Entrant(string Name, Func<Task> Push, Func<Task<bool>> Work, Func<double> CpuSeconds)
    {
        public Func<Task> BeforeTurn { get; init; } = () => Task.CompletedTask;
    }

    private readonly record struct Figures(double JobsPerSecond, double ServerMicroseconds, double ClientMicroseconds);
}
