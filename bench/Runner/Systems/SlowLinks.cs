using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>
/// Imitates nodes on separate machines: relays what they send to each other, and holds it back in both directions. It
/// takes processor time for each message, from whichever system sends them.
/// </summary>
internal sealed class SlowLinks : IDisposable
{
    public static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(1);

    private const int BufferBytes = 64 * 1024;

    private readonly ConcurrentDictionary<int, TcpListener> _listeners = [];

    /// <summary>The address that leads to a node's own, five ports above it.</summary>
    public IPEndPoint Before(IPEndPoint node)
    {
        var address = new IPEndPoint(node.Address, node.Port + 5);
        _listeners.GetOrAdd(address.Port, port =>
        {
            var listener = new TcpListener(node.Address, port);
            listener.Start();
            Start(() => Accept(listener, node));
            return listener;
        });
        return address;
    }

    public void Dispose()
    {
        foreach (var listener in _listeners.Values) listener.Dispose();
    }

    private static void Accept(TcpListener listener, IPEndPoint node)
    {
        while (true)
        {
            var caller = listener.AcceptSocket();
            Start(() => Relay(caller, node), caller);
        }
    }

    private static void Relay(Socket caller, IPEndPoint node)
    {
        using var callee = new Socket(node.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        caller.NoDelay = callee.NoDelay = true;
        callee.Connect(node);
        Start(() => Copy(callee, caller), caller);
        Copy(caller, callee);
    }

    /// <summary>Returns when the sender has ended, and all that it sent is delivered.</summary>
    private static void Copy(Socket from, Socket to)
    {
        using var held = new BlockingCollection<(long Due, byte[] Bytes)>();
        var sender = Start(() =>
        {
            foreach (var (due, bytes) in held.GetConsumingEnumerable())
            {
                Pacer.SleepUntil(due);
                to.Send(bytes);
            }
        });
        var (buffer, delay) = (new byte[BufferBytes], (long)(RoundTrip.TotalSeconds / 2 * Stopwatch.Frequency));
        try
        {
            while (from.Receive(buffer) is > 0 and var length)
                held.Add((Stopwatch.GetTimestamp() + delay, buffer[..length]));
        }
        finally
        {
            held.CompleteAdding();
            sender.Join();
        }
    }

    /// <summary>Threads, because the timers of the runtime count whole milliseconds.</summary>
    /// <param name="closes">Is closed when the thread ends.</param>
    private static Thread Start(Action run, Socket? closes = null)
    {
        var thread = new Thread(() =>
        {
            using var closed = closes;
            try
            {
                run();
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException)
            {
                // A node or the benchmark has closed its end.
            }
        });
        thread.IsBackground = true;
        thread.Start();
        return thread;
    }
}
