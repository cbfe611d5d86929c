using System.Net;
using System.Net.Sockets;

namespace OrleansKv.TestKit;

/// <summary>
/// Free ports of the loopback address. They lie below those that systems hand out on their own: the port of a
/// killed node must not become the local end of another connection before the node is back.
/// </summary>
public static class FreePorts
{
    private const int First = 11_000;
    private const int Blocks = 21;
    private const int Count = 1000;
    private const int RangeBlocks = 4;
    private const int MostNodes = 8;

    /// <summary>From the base port of "kv up" to the HTTP, Redis, peer, silo and gateway ports of node A.</summary>
    private static readonly int[] ClusterOffsets = [0, 63, 100, 200, 300];

    /// <summary>The base ports within a block, so that no two clusters share a port.</summary>
    private static readonly int[] ClusterBases = [1, 9, 17, 25, 501, 509, 517, 525];

    private static readonly Lock Gate = new();

    /// <summary>
    /// The first port of each block of this process stays in use, so that no other test process takes those behind it,
    /// also while their nodes are stopped.
    /// </summary>
    private static readonly List<TcpListener> Guards = [], ClusterGuards = [];

    private static int _clusters;
    private static int _block = -1;
    private static int _next = Count;

    public static int Next() => NextRange(1);

    /// <returns>127.0.0.1 and a free port.</returns>
    public static string NextAddress() => $"127.0.0.1:{Next()}";

    /// <returns>The first of so many free ports in a row.</returns>
    public static int NextRange(int length)
    {
        while (true)
        {
            var first = Take(length);
            if (Enumerable.Range(first, length).All(IsFree)) return first;
        }
    }

    /// <summary>
    /// A value for "kv up --ports". Its ports are never given out again, because they can stay unbound for minutes, as
    /// while a new clone builds.
    /// </summary>
    public static int NextCluster()
    {
        while (true)
        {
            var first = TakeCluster();
            if (ClusterOffsets.SelectMany(offset => Enumerable.Range(first + offset, MostNodes)).All(IsFree))
                return first;
        }
    }

    /// <summary>
    /// Waits until the port of a stopped server refuses connections. A process that another test is starting has a
    /// copy of the listening socket until its program is loaded.
    /// </summary>
    public static Task ClosedAsync(int port) => Poll.UntilAsync($"port {port} is closed", () => IsFree(port));

    private static int TakeCluster()
    {
        lock (Gate)
        {
            var (block, place) = Math.DivRem(_clusters, ClusterBases.Length);
            if (block == ClusterGuards.Count) ClusterGuards.Add(TakeBlock());
            _clusters++;
            return ((IPEndPoint)ClusterGuards[block].LocalEndpoint).Port + ClusterBases[place];
        }
    }

    /// <summary>
    /// No two ranges overlap until all ports were given out: tests that run at the same time may not have bound theirs.
    /// </summary>
    private static int Take(int length)
    {
        lock (Gate)
        {
            if (_next + length > Count) (_block, _next) = ((_block + 1) % RangeBlocks, 1);
            if (_block == Guards.Count) Guards.Add(TakeBlock());
            _next += length;
            return ((IPEndPoint)Guards[_block].LocalEndpoint).Port + _next - length;
        }
    }

    private static TcpListener TakeBlock()
    {
        for (var block = First; block < First + (Blocks * Count); block += Count)
            try
            {
                var guard = new TcpListener(IPAddress.Loopback, block);
                guard.Start();
                return guard;
            }
            catch (SocketException)
            {
                // Another process has it.
            }
        throw new InvalidOperationException("Other test processes have all ports: end some of them.");
    }

    /// <summary>The probe does not listen: a process that is starting would keep the port with its copy.</summary>
    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
