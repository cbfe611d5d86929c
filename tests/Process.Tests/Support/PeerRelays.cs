using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Processes;

/// <summary>
/// Carries the traffic between the replica of A and its peers, so that a test can cut A off without root. What is sent
/// during a cut is lost, and cannot arrive late.
/// </summary>
internal sealed class PeerRelays(LocalCluster cluster) : IDisposable
{
    private readonly List<TcpListener> _listeners = [];

    /// <summary>Ends the connections that were opened since the last heal.</summary>
    private volatile CancellationTokenSource _connections = new();
    private volatile Func<Task<bool>>? _cutsWhen;
    private volatile bool _isCut;

    /// <summary>Starts the nodes, each with a cluster file that names the relays.</summary>
    public void StartNodes()
    {
        foreach (var node in cluster.Nodes)
        {
            var text = File.ReadAllText(cluster.Config);
            foreach (var peer in node == cluster.A ? cluster.AllBut(node) : [cluster.A])
                text = text.Replace(peer.Peer, Listen(peer), StringComparison.Ordinal);
            File.WriteAllText(ConfigOf(node), text);
            Start(node);
        }
    }

    /// <summary>Starts a node again, with the file from <see cref="StartNodes"/>.</summary>
    public void Start(Node node) => node.Start(ConfigOf(node));

    public void Cut() => _isCut = true;

    /// <summary>Checks a condition before any more bytes of A are passed on, and cuts A off once it holds.</summary>
    public void CutWhen(Func<Task<bool>> holds) => _cutsWhen = holds;

    public void Heal()
    {
        Interlocked.Exchange(ref _connections, new()).Cancel();
        _cutsWhen = null;
        _isCut = false;
    }

    public void Dispose()
    {
        _listeners.ForEach(listener => listener.Dispose());
        _connections.Cancel();
    }

    private string ConfigOf(Node node) => Path.Combine(cluster.Home, $"{node.Name}.json");

    private string Listen(Node target)
    {
        var listener = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        listener.Start();
        _listeners.Add(listener);
        _ = Task.Run(async () =>
        {
            while (true) _ = RelayAsync(await listener.AcceptTcpClientAsync(), target, _connections.Token);
        });
        return $"{listener.LocalEndpoint}";
    }

    /// <summary>Relays one connection. If either side ends or fails, both are closed.</summary>
    private async Task RelayAsync(TcpClient accepted, Node target, CancellationToken ended)
    {
        using var client = accepted;
        using var server = new TcpClient { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(IPEndPoint.Parse(target.Peer), ended);
        await Task.WhenAny(
            CopyAsync(client.GetStream(), server.GetStream(), isFromA: target != cluster.A, ended),
            CopyAsync(server.GetStream(), client.GetStream(), isFromA: target == cluster.A, ended));
    }

    private async Task CopyAsync(Stream from, Stream to, bool isFromA, CancellationToken ended)
    {
        var buffer = new byte[1 << 16];
        while (await from.ReadAsync(buffer, ended) is > 0 and var length)
        {
            if (isFromA && !_isCut && _cutsWhen is { } holds && await holds().WaitAsync(ended)) Cut();
            if (_isCut) await Task.Delay(Timeout.Infinite, ended);
            await to.WriteAsync(buffer.AsMemory(0, length), ended);
        }
    }
}
