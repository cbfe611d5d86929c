using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A node with the heap of a 512 MiB container survives floods on thousands of connections.</summary>
/// <remarks>docs/sizing.md, Memory budgets.</remarks>
[Tier(2), Collection(WholeMachineCollection.Name)]
public sealed class ConnectionFloodTests(ConnectionFloodTests.SmallNode shared, ITestOutputHelper output)
    : ClusterTest(output), IClassFixture<ConnectionFloodTests.SmallNode>
{
    private const string Host = "Host: localhost\r\n";
    private const string Redis = "ORLEANSKV_REDIS";

    /// <summary>Most of the connections that such a node accepts.</summary>
    private const int Many = 5000;

    [Fact]
    public Task Redis_pipelines() =>
        FloodAsync(isRedis: true, 2000, Times(16, RespClient.Frame("SET", "k", Text(10_000))));

    [Fact]
    public Task Redis_commands_that_never_end() =>
        FloodAsync(isRedis: true, Many, $"SET k {Text(60_000)}", isAnswered: false);

    [Fact]
    public Task Redis_transactions_that_never_end() =>
        FloodAsync(isRedis: true, 1500, "MULTI\r\n" + Times(100, $"MGET{Times(100, " k")}\r\n"));

    [Fact]
    public Task Redis_replies_that_are_not_read() => FloodAsync(isRedis: true, 3000, Times(400, "GET medium\r\n"));

    [Fact]
    public Task Short_Redis_commands_that_create_large_values() => FloodAsync(
        isRedis: true, 500, i => Inline(16, j => $"SETRANGE {i}/{j} 1000000 x"));

    [Fact]
    public Task Large_puts() => FloodAsync(isRedis: false, 2000, Put(1_000_000) + Text(1_000_000));

    [Fact]
    public Task Bodies_that_never_end() =>
        FloodAsync(isRedis: false, Many, Put(1_000_000) + Text(70_000), isAnswered: false);

    [Fact]
    public Task Long_headers() =>
        FloodAsync(isRedis: false, Many, $"GET /k?{Text(15_000)} HTTP/1.1\r\n{Host}X: {Text(30_000)}\r\n\r\n");

    [Fact]
    public Task Trailers_that_never_end() => FloodAsync(
        isRedis: false, Many,
        $"GET /k HTTP/1.1\r\n{Host}Transfer-Encoding: chunked\r\n\r\n0\r\nX: {Text(16_000)}\r\nY: {Text(16_000)}");

    [Fact]
    public Task Large_responses_that_are_not_read() =>
        FloodAsync(isRedis: false, 1500, Times(2, $"GET /large HTTP/1.1\r\n{Host}\r\n"));

    [Fact]
    public Task Responses_that_are_exempt_from_admission() =>
        FloodAsync(isRedis: false, Many, Times(4, $"GET /_/openapi.json HTTP/1.1\r\n{Host}\r\n"));

    [Fact]
    public async Task Gets_and_watches_of_more_large_keys_than_fit_into_memory()
    {
        const int Keys = 300;
        var node = (await WholeAsync(shared)).A;
        for (var i = 0; i < Keys; i++) await StoreAsync(node, $"big/{i}", 1_000_000);
        await FloodAsync(isRedis: true, 3000, i => Inline(8, _ => $"GET big/{i % Keys}"));
        await FloodAsync(isRedis: false, 2400, i => Encoding.ASCII.GetBytes(
            $"GET /_/watch?snapshot=true&prefix=big/{i % Keys} HTTP/1.1\r\n{Host}\r\n"));
    }

    private static string Text(int length) => new('x', length);

    private static string Times(int count, string text) => string.Concat(Enumerable.Repeat(text, count));

    private static byte[] Inline(int commands, Func<int, string> commandOf) =>
        Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, commands).Select(i => commandOf(i) + "\r\n")));

    private static string Put(int length) =>
        $"PUT /k HTTP/1.1\r\n{Host}Content-Type: text/plain\r\nContent-Length: {length}\r\n\r\n";

    /// <summary>Puts a value as soon as the node has recovered from the last flood.</summary>
    private static Task StoreAsync(Node node, string key, int length) => Poll.UntilAsync("it has room", async () =>
    {
        Assert.True(node.IsRunning, "The node has exited.");
        return (await node.Client.PutAsync(key, $"\"{Text(length)}\"")).IsSuccess;
    });

    private Task FloodAsync(bool isRedis, int connections, string request, bool isAnswered = true)
    {
        var bytes = Encoding.ASCII.GetBytes(request);
        return FloodAsync(isRedis, connections, _ => bytes, isAnswered);
    }

    /// <summary>Sends on all connections together, and then stops without reading.</summary>
    /// <param name="isAnswered">Whether to keep the connections until each has had a response or was closed.</param>
    private async Task FloodAsync(bool isRedis, int connections, Func<int, byte[]> requestOf, bool isAnswered = true)
    {
        var node = (await WholeAsync(shared)).A;
        await StoreAsync(node, "large", 1_000_000);
        await StoreAsync(node, "medium", 15_000);
        var address = IPEndPoint.Parse(isRedis ? node.Environment[Redis] : node.Http);
        var sockets = new List<Socket>();
        try
        {
            while (sockets.Count < connections)
            {
                // Small buffers keep the kernel from absorbing the flood.
                sockets.Add(new(SocketType.Stream, ProtocolType.Tcp));
                (sockets[^1].SendBufferSize, sockets[^1].ReceiveBufferSize) = (32_768, 4096);
                await sockets[^1].ConnectAsync(address);
            }
            await Task.WhenAll(sockets.Select(SendAsync)).Soon();
            await Poll.UntilAsync(
                "it answers", async () => !node.IsRunning || (await node.Client.GetAsync("/_/health/live")).IsSuccess);
        }
        finally
        {
            foreach (var socket in sockets) socket.Close(timeout: 0);
        }
        await StoreAsync(node, "after", 1_000_000);
        Assert.DoesNotContain(node.Process.Output, line => line.Contains(nameof(OutOfMemoryException)));
        using var process = System.Diagnostics.Process.GetProcessById(node.Process.Id);
        Assert.InRange(process.PeakWorkingSet64 >> 20, 0, 512);

        async Task SendAsync(Socket socket, int index)
        {
            try
            {
                await socket.SendAsync(requestOf(index));
                if (isAnswered) await socket.ReceiveAsync(new byte[1]);
            }
            catch (SocketException)
            {
                // The node may close a connection to free memory.
            }
        }
    }

    public sealed class SmallNode : SharedCluster
    {
        protected override LocalCluster New()
        {
            var cluster = new LocalCluster(hasSilos: false, names: "A");
            cluster.A.Environment["DOTNET_GCHeapHardLimit"] = $"{384 << 20:x}";
            cluster.A.Environment["MALLOC_ARENA_MAX"] = "2"; // as in the image
            cluster.A.Environment[Redis] = FreePorts.NextAddress();
            return cluster;
        }
    }
}
