using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// What listings, queues, expiry and clears cost in this store, with a tenth of the keys and with all of them.
/// </summary>
internal sealed class ListsPart(Cluster cluster) : IDisposable
{
    private const int Workers = 64;
    private const int Batch = 500;
    private const int Expiring = 20_000;
    private const int LongestQueue = 100_000;

    private static readonly string Value = new('v', 100);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public static async Task RunAsync(Options options)
    {
        using var cluster = Clusters.Make(Clusters.Store, options);
        await Turns.PrepareAsync(cluster, options);
        using var part = new ListsPart(cluster);
        await part.ExpiryAsync();
        foreach (var keys in (int[])[(int)options.ManyKeys / 10, (int)options.ManyKeys])
        {
            Console.WriteLine($"\n{keys:N0} keys");
            await part.QueueAsync(Math.Min(keys, LongestQueue));
            await part.DeletedAsync(keys);
        }
    }

    public void Dispose() => _http.Dispose();

    private static void Show(string what, FormattableString figure) => Console.WriteLine($"  {what,-62} {figure}");

    private async Task DeletedAsync(int keys)
    {
        await BatchesAsync(keys + 1, i => Put($"d/{i:d8}"));
        await ShowListAsync("a prefix without keys", "prefix=c/");
        await ShowCountAsync(keys + 1);
        await BatchesAsync(keys, i => $$"""{"op":"delete","key":"d/{{i:d8}}"}""");
        await ShowListAsync("limit=1 behind the deleted keys", "prefix=d/&limit=1");
        await BatchesAsync(keys, i => Put($"e/{i:d8}"));
        var before = Megabytes(".sst", ".blob");
        await SendAsync(0, HttpMethod.Post, "/clear");
        await ShowListAsync("all keys, right after a clear", "");
        await Task.Delay(TimeSpan.FromSeconds(10));
        await ShowListAsync("all keys, 10 s after it", "");
        Show("data files of one store, before and 10 s after it", $"{before} MB, {Megabytes(".sst", ".blob")} MB");
        Show("its write-ahead log", $"{Megabytes(".wal")} MB");
        await BatchesAsync(keys / 10, i => Put($"e/{i:d8}"));
        await SendAsync(0, HttpMethod.Post, "/clear");
    }

    /// <summary>Four turns, so that the queue shows its rate from its first entries to its last ones.</summary>
    private async Task QueueAsync(int entries)
    {
        await BatchesAsync(entries, i => Put($"p/{i:d8}"));
        await BatchesAsync(entries, i => Put($"q/{i:d8}"));
        var (taken, next) = (new HashSet<string>(), -1);
        for (var quarter = 1; quarter <= 4; quarter++)
        {
            var deletes = await RateAsync(entries / 4, worker =>
                SendAsync(worker, HttpMethod.Delete, $"/p/{Interlocked.Increment(ref next):d8}"));
            var takes = await RateAsync(entries / 4, async worker =>
            {
                using var entry = JsonDocument.Parse(await SendAsync(worker, HttpMethod.Post, "/_/take?prefix=q/"));
                lock (taken)
                    if (!taken.Add(entry.RootElement.GetProperty("key").GetString()!))
                        throw new BenchException("a key was taken twice");
            });
            Show($"queue {quarter}/4: takes, deletes a second", $"{takes:N0}, {deletes:N0}: {takes / deletes:F2}");
        }
    }

    private async Task ExpiryAsync()
    {
        var filling = Stopwatch.StartNew();
        await BatchesAsync(Expiring, i => Put($"w/{i:d8}"));
        var at = DateTime.UtcNow + (2 * filling.Elapsed) + TimeSpan.FromSeconds(2);
        await BatchesAsync(Expiring, i => Put($"x/{i:d8}", $",\"expiresAt\":\"{at:O}\""));
        using var events = new StreamReader(await _http.GetStreamAsync(Address(0, "/_/watch?prefix=x/&values=false")));
        using var ended = new CancellationTokenSource();
        var probing = ProbeAsync(ended.Token);
        for (var expired = 0; expired < Expiring;)
            if ((await events.ReadLineAsync() ?? throw new BenchException("the watch ended")) == "event: expire")
                expired++;
        Show($"{Expiring:N0} keys expire together: last event", $"{(DateTime.UtcNow - at).TotalSeconds:F1} s");
        await ended.CancelAsync();
        var gets = await probing;
        ShowGets("gets in the two seconds before", gets.Where(get => get.At < at && get.At >= at.AddSeconds(-2)));
        ShowGets("gets meanwhile", gets.Where(get => get.At >= at));

        static void ShowGets(string what, IEnumerable<(DateTime At, double Milliseconds)> gets)
        {
            if (gets.Select(get => get.Milliseconds).Order().ToArray() is [.., var longest] taken)
                Show($"{what}: median, longest", $"{taken[taken.Length / 2]:F1} ms, {longest:F1} ms");
        }
    }

    /// <summary>One client reads other keys, with pauses, so that it takes little from what it observes.</summary>
    private async Task<List<(DateTime At, double Milliseconds)>> ProbeAsync(CancellationToken stop)
    {
        var gets = new List<(DateTime, double)>();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!stop.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            var (at, start) = (DateTime.UtcNow, Stopwatch.GetTimestamp());
            await SendAsync(gets.Count, HttpMethod.Get, $"/w/{gets.Count % Expiring:d8}");
            gets.Add((at, Stopwatch.GetElapsedTime(start).TotalMilliseconds));
        }
        return gets;
    }

    private async Task ShowCountAsync(int expected)
    {
        var (count, watch) = (0L, Stopwatch.StartNew());
        for (var cursor = ""; cursor is not null;)
        {
            using var page = JsonDocument.Parse(
                await SendAsync(0, HttpMethod.Get, $"/_/keys?prefix=d/&count=true&cursor={cursor}"));
            count += page.RootElement.GetProperty("count").GetInt64();
            cursor = page.RootElement.GetProperty("cursor").GetString();
        }
        if (count != expected) throw new BenchException($"{count} keys were counted, and {expected} written");
        Show("count of all keys", $"{watch.Elapsed.TotalSeconds:F2} s");
    }

    private async Task ShowListAsync(string what, string query)
    {
        const int Times = 21;
        var taken = new List<double>();
        for (var i = 0; i < Times; i++)
        {
            var start = Stopwatch.GetTimestamp();
            await SendAsync(i, HttpMethod.Get, $"/_/keys?{query}");
            taken.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        Show($"{what}: first, median", $"{taken[0]:F1} ms, {taken.Order().ElementAt(Times / 2):F1} ms");
    }

    private static string Put(string key, string more = "") =>
        $$"""{"op":"put","key":"{{key}}","value":"{{Value}}"{{more}}}""";

    private Task BatchesAsync(int count, Func<int, string> operation) => Parallel.ForEachAsync(
        Enumerable.Range(0, count).Chunk(Batch), new ParallelOptions { MaxDegreeOfParallelism = 6 },
        async (numbers, _) =>
        {
            for (var tries = 0; numbers.Length > 0; tries++)
            {
                if (tries == 10) throw new BenchException("operations of a batch fail again and again");
                var body = $$"""{"operations":[{{string.Join(',', numbers.Select(operation))}}]}""";
                using var answer = JsonDocument.Parse(
                    await SendAsync(numbers[0] / Batch, HttpMethod.Post, "/_/batch", body));
                var results = answer.RootElement.GetProperty("results").EnumerateArray().ToArray();
                numbers = [.. numbers.Where((_, i) => results[i].GetProperty("status").GetInt32() >= 500)];
            }
        });

    private static async Task<double> RateAsync(int count, Func<int, Task> one)
    {
        var (left, watch) = (count, Stopwatch.StartNew());
        await Task.WhenAll(Enumerable.Range(0, Workers).Select(async worker =>
        {
            while (Interlocked.Decrement(ref left) >= 0) await one(worker);
        }));
        return count / watch.Elapsed.TotalSeconds;
    }

    private async Task<byte[]> SendAsync(int client, HttpMethod method, string target, string? body = null)
    {
        for (var tries = 0; ; tries++)
        {
            using var request = new HttpRequestMessage(method, Address(client, target));
            if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var answer = await _http.SendAsync(request);
            if (answer.IsSuccessStatusCode) return await answer.Content.ReadAsByteArrayAsync();
            if (answer.StatusCode != HttpStatusCode.ServiceUnavailable || tries == 100)
                throw new BenchException($"{method} {target}: {await answer.Content.ReadAsStringAsync()}");
            await Task.Delay(TimeSpan.FromMilliseconds(20));
        }
    }

    private Uri Address(int client, string target) =>
        new($"http://{cluster.Nodes[client % cluster.Nodes.Count]}{target}");

    private long Megabytes(params string[] kinds) => new DirectoryInfo(Path.Combine(cluster.Home, "A", "store"))
        .EnumerateFiles().Where(file => kinds.Contains(file.Extension)).Sum(file => file.Length) / 1_000_000;
}
