using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Client;

namespace OrleansKv.Faults.Machines;

/// <summary>Clients on the operator's machine that write and read all the time, and must never see an error.</summary>
internal sealed class SteadyClient : IAsyncDisposable
{
    private const int Writers = 3;

    /// <summary>Without it, the clients would use the processors that the nodes need to start.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentQueue<string> _errors = [];
    private readonly TimeSpan[] _longestGaps = new TimeSpan[Writers];
    private readonly HttpKeyValueClient _client;
    private readonly Task _running;
    private volatile bool _stopping;
    private int _count;

    /// <param name="token">The file with the token.</param>
    public SteadyClient(ThreeMachines machines, string authority, string token)
    {
        var trusted = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trusted.CustomTrustStore.ImportFromPemFile(authority);
        var options = new OrleansKvHttpOptions
        {
            Token = File.ReadAllText(token).Trim(),
            CreateHandler = () => new SocketsHttpHandler
            {
                UseProxy = false,
                ConnectTimeout = TimeSpan.FromSeconds(2),
                SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = trusted },
                ConnectCallback = (context, cancellation) =>
                    machines.ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellation),
            },
        };
        // Only this machine is slow.
        options.Retry.Deadline = Poll.Patience;
        foreach (var name in new[] { "kv1", "kv2", "kv3" }) options.Nodes.Add($"https://{name}.example.com:3000");
        _client = new(options);
        _running = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(() => RunAsync(writer))));
    }

    /// <summary>The longest time that a writer has gone without a successful put and get.</summary>
    public TimeSpan LongestGap => _longestGaps.Max();

    /// <summary>Whether calls may fail because all nodes are down. A wrong value is still an error.</summary>
    public bool ExpectsOutage { get; set; }

    /// <summary>Returns when so many more operations have succeeded.</summary>
    public Task ContinueAsync(int operations = 100)
    {
        var until = Volatile.Read(ref _count) + operations;
        return Poll.UntilAsync(
            $"{operations} more operations succeed", () => Volatile.Read(ref _count) >= until,
            state: () => string.Join('\n', _errors));
    }

    /// <summary>Ends the load, and fails if any operation has.</summary>
    public async Task StopAsync()
    {
        _stopping = true;
        await _running;
        Assert.True(_errors.IsEmpty, string.Join('\n', _errors));
    }

    public async ValueTask DisposeAsync()
    {
        _stopping = true;
        await _running;
        _client.Dispose();
    }

    private async Task RunAsync(int writer)
    {
        using var timer = new PeriodicTimer(Pause);
        var gap = Stopwatch.StartNew();
        for (var turn = 0; !_stopping; turn++)
        {
            await timer.WaitForNextTickAsync();
            var key = $"app/{writer}/{turn % 10}";
            try
            {
                await _client.SetAsync(key, turn);
                Assert.Equal(turn, await _client.GetAsync<int>(key));
                if (gap.Elapsed > _longestGaps[writer]) _longestGaps[writer] = gap.Elapsed;
                gap.Restart();
                Interlocked.Add(ref _count, 2);
            }
            catch (KeyValueException e) when (ExpectsOutage && e is not RequestRefusedException)
            {
                // The writer tries again in its next turn.
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                _errors.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {key}: {e.GetType().Name} {e.Message}");
            }
        }
    }
}
