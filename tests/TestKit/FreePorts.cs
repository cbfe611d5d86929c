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
    private const int MostBlocksOfOneProcess = 4;

    private static readonly Lock Gate = new();

    /// <summary>
    /// The first port of each block of this process stays in use, so that no other test process takes those behind it,
    /// also while their nodes are stopped.
    /// </summary>
    private static readonly List<TcpListener> Guards = [];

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
    /// No two ranges overlap until all ports were given out: tests that run at the same time may not have bound theirs.
    /// </summary>
    private static int Take(int length)
    {
        lock (Gate)
        {
            if (_next + length > Count) (_block, _next) = ((_block + 1) % MostBlocksOfOneProcess, 1);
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

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
