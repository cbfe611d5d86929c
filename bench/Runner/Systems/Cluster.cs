using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>The server processes of one system on this machine: three, where nothing else is said.</summary>
internal abstract class Cluster(string name, string home) : IDisposable
{
    protected const int UsualSize = 3;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(30); // it may load a backup
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(10);

    private readonly Server?[] _servers = new Server?[UsualSize + 1]; // one may be added
    private readonly SlowLinks _links = new();

    public string Name => name;

    /// <summary>Nothing in it is needed after the run.</summary>
    public string Home { get; } = Path.Combine(home, name);

    /// <summary>What holds when a put was acknowledged, and what a get may return.</summary>
    public abstract string Promise { get; }

    public abstract Protocol Protocol { get; }

    /// <summary>Where clients ask: each node, or only the one that takes writes.</summary>
    public abstract IReadOnlyList<IPEndPoint> Nodes { get; }

    public IEnumerable<Server> Servers => _servers.OfType<Server>();

    /// <summary>A command that becomes each server, whose own command follows it; null: none.</summary>
    public string? Wrapper { get; set; }

    protected virtual int Size => UsualSize;

    protected HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(5) };

    /// <summary>Starts all nodes on empty folders.</summary>
    /// <param name="fill">Puts something into the folders first.</param>
    public async Task StartAsync(Func<Task>? fill = null)
    {
        if (Directory.Exists(Home)) Directory.Delete(Home, recursive: true);
        Directory.CreateDirectory(Home);
        Prepare();
        await StartDependenciesAsync();
        if (fill is not null) await fill();
        for (var node = 0; node < Size; node++) Run(node);
        for (var node = 0; node < Size; node++) await ReadyAsync(node);
        await FormAsync();
    }

    /// <summary>Starts a node on the folder it has.</summary>
    /// <returns>Seconds until it is ready.</returns>
    public async Task<double> RestartAsync(int node)
    {
        var start = Stopwatch.GetTimestamp();
        Run(node);
        await ReadyAsync(node);
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    public void Stop()
    {
        // In parallel, as an operator would.
        Task.WaitAll(Servers.Select(server => Task.Run(server.Stop)));
        Array.Clear(_servers);
    }

    /// <summary>Takes no processor time until it is thawed.</summary>
    public virtual void Freeze()
    {
        foreach (var server in Servers) server.Freeze();
    }

    public void Thaw()
    {
        foreach (var server in Servers) server.Thaw();
    }

    public void StopNode(int node) => _servers[node]!.Stop();

    public void KillNode(int node) => _servers[node]!.Kill();

    /// <summary>The node whose death costs most: the leader, where there is one.</summary>
    public virtual Task<int> VictimAsync(int round) => Task.FromResult(round % Size);

    /// <summary>Keys that only this node serves while it lives.</summary>
    public virtual bool IsServedBy(string key, int node) => true;

    /// <summary>The bytes that all servers have allocated on the managed heap so far; null if unknown.</summary>
    public virtual Task<double?> AllocatedBytesAsync() => Task.FromResult<double?>(null);

    /// <summary>The CPU time of each server so far, including the servers of a database behind them.</summary>
    public virtual IEnumerable<CpuTime> CpuTimes() => Servers.Select(server => server.Cpu);

    public virtual void Dispose()
    {
        Stop();
        Http.Dispose();
        _links.Dispose();
    }

    /// <summary>Writes what the nodes need before their start.</summary>
    protected virtual void Prepare()
    {
    }

    /// <summary>Starts other servers that the nodes need, such as a database.</summary>
    protected virtual Task StartDependenciesAsync() => Task.CompletedTask;

    /// <summary>What is left to do when all nodes are ready.</summary>
    protected virtual Task FormAsync() => Task.CompletedTask;

    protected abstract string Command(int node);

    protected abstract Task<bool> IsReadyAsync(int node);

    protected static IPEndPoint Local(int port) => new(IPAddress.Loopback, port);

    /// <summary>Where the other nodes reach one that listens at this address.</summary>
    protected IPEndPoint Reached(IPEndPoint node, Options options) => options.HasSlowLinks ? _links.Before(node) : node;

    public string Folder(int node) => Path.Combine(Home, NodeName(node));

    protected static string NodeName(int node) => ((char)('A' + node)).ToString();

    private string Log(int node) => Path.Combine(Home, $"{NodeName(node)}.log");

    protected void Run(int node) => _servers[node] = Server.Start($"{Wrapper} {Command(node)}", Log(node));

    private async Task ReadyAsync(int node)
    {
        var start = Stopwatch.GetTimestamp();
        while (!await AnswersAsync(node))
        {
            if (_servers[node]!.HasEnded || Stopwatch.GetElapsedTime(start) > StartTimeout)
                throw new BenchException($"{name}: node {NodeName(node)} does not start; see {Log(node)}");
            await Task.Delay(PollPause + (Stopwatch.GetElapsedTime(start) / 100));
        }
    }

    private async Task<bool> AnswersAsync(int node)
    {
        try
        {
            return await IsReadyAsync(node);
        }
        catch (Exception e) when (
            e is HttpRequestException or OperationCanceledException or IOException or SocketException)
        {
            return false;
        }
    }
}
