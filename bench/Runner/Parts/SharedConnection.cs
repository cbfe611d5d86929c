using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using OrleansKv.Load;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// A client that sends everything on one connection, as StackExchange.Redis does: how long its GETs wait behind its
/// scripts on a key that other clients keep busy.
/// </summary>
internal static class SharedConnection
{
    /// <summary>With a GET at each tick, that is 50 scripts a second.</summary>
    private const int GetsPerScript = 5;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(4);

    /// <param name="script">Its reply is one line.</param>
    /// <param name="beside">The other clients.</param>
    public static async Task CompareAsync(Options options, IPEndPoint port, string script, Turn beside)
    {
        var (time, ratios) = (TimeSpan.FromSeconds(options.Seconds), new List<double>());
        await beside.WaitForRecoveryAsync(options);
        for (var round = 0; round < options.Rounds; round++)
        {
            var others = beside.RunAsync(2 * time);
            var (alone, behind) = (await MedianAsync(port, null, time), await MedianAsync(port, script, time));
            await others;
            Console.WriteLine($"  a GET, median: {alone:0.0} ms; with scripts on its connection {behind:0.0} ms");
            ratios.Add(behind / alone);
        }
        Console.WriteLine($"  its time with scripts beside none: {Comparison.Describe(ratios)}");
    }

    private static async Task<double> MedianAsync(IPEndPoint port, string? script, TimeSpan time)
    {
        using var connection = new TcpClient { NoDelay = true };
        await connection.ConnectAsync(port);
        using var replies = new StreamReader(connection.GetStream());
        var (sent, latencies) = (Channel.CreateUnbounded<(long At, bool IsGet)>(), new Histogram());
        var sending = SendAllAsync();
        await foreach (var (at, isGet) in sent.Reader.ReadAllAsync())
            if (await replies.ReadLineAsync() is var reply and (null or ['-', ..]))
                throw new BenchException($"A command has failed: {reply}");
            else if (isGet) latencies.Record((long)Stopwatch.GetElapsedTime(at).TotalMicroseconds);
        await sending;
        return latencies.Milliseconds(0.5);

        async Task SendAllAsync()
        {
            var start = Stopwatch.GetTimestamp();
            for (var i = 0; i * Tick < time; i++)
            {
                if ((i * Tick) - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } early) await Task.Delay(early);
                await SendAsync("GET absent", isGet: true);
                if (script is not null && i % GetsPerScript == 0) await SendAsync(script, isGet: false);
            }
            sent.Writer.Complete();
        }

        ValueTask SendAsync(string line, bool isGet)
        {
            sent.Writer.TryWrite((Stopwatch.GetTimestamp(), isGet));
            return connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(line + "\r\n"));
        }
    }
}
