using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Load.Tests;

/// <summary>Each protocol against a server that sends a known answer, byte by byte.</summary>
public class ProtocolTests
{
    private static readonly byte[] Value = new byte[100];

    public static TheoryData<string, string, Ending> Puts() => new()
    {
        { "http", "HTTP/1.1 201 Created\r\nContent-Length: 2\r\n\r\n{}", Ending.Success },
        { "http", "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n", Ending.Failure },
        { "redis", "+OK\r\n", Ending.Success },
        { "redis-wait", "+OK\r\n:2\r\n", Ending.Success },
        { "redis-wait", "+OK\r\n:0\r\n", Ending.Failure },
        { "nats", "PING\r\nMSG x 1 29\r\n{\"stream\":\"KV_bench\",\"seq\":1}\r\n", Ending.Success },
        { "nats", "MSG x 1 12\r\n{\"error\":{}}\r\n", Ending.Failure },
    };

    public static TheoryData<string, string, Ending> Gets() => new()
    {
        { "http", "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", Ending.Absent },
        { "redis", "$3\r\nabc\r\n", Ending.Success },
        { "redis", "$-1\r\n", Ending.Absent },
        { "nats", "HMSG x 1 12 15\r\nNATS/1.0\r\n\r\nabc\r\n", Ending.Success },
        { "nats", "HMSG x 1 26 26\r\nNATS/1.0 404 Not Found\r\n\r\n\r\n", Ending.Absent },
    };

    [Theory]
    [MemberData(nameof(Puts))]
    public async Task A_put_ends_as_the_server_says(string protocol, string answer, Ending outcome) =>
        Assert.Equal(outcome, await AskAsync(protocol, answer, c => c.PutAsync(7, Value, default)));

    [Theory]
    [MemberData(nameof(Gets))]
    public async Task A_get_ends_as_the_server_says(string protocol, string answer, Ending outcome) =>
        Assert.Equal(outcome, await AskAsync(protocol, answer, c => c.GetAsync(7, default)));

    [Fact]
    public async Task An_error_of_Redis_ends_the_connection() => await Assert.ThrowsAsync<IOException>(() =>
        AskAsync("redis", "-MISCONF no disk\r\n", c => c.PutAsync(7, Value, default)));

    private static async Task<Ending> AskAsync(
        string protocol, string answer, Func<IConnection, ValueTask<Ending>> ask)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var serving = ServeAsync(listener, answer, greets: protocol == "nats");
        using var connection = await Named(protocol).ConnectAsync((IPEndPoint)listener.LocalEndpoint, default);
        return await ask(connection);
    }

    private static Protocol Named(string name) => name switch
    {
        "http" => Protocol.Plain,
        "redis" => Protocol.Redis,
        "redis-wait" => Protocol.RedisWait,
        _ => Protocol.Nats,
    };

    private static async Task ServeAsync(TcpListener listener, string answer, bool greets)
    {
        using var client = await listener.AcceptTcpClientAsync();
        client.NoDelay = true;
        var stream = client.GetStream();
        var buffer = new byte[4096];
        if (greets)
        {
            await stream.ReadAtLeastAsync(buffer, 1);
            await stream.WriteAsync("INFO {}\r\nPONG\r\n"u8.ToArray());
        }
        await stream.ReadAtLeastAsync(buffer, 1);
        foreach (var part in Encoding.ASCII.GetBytes(answer)) await stream.WriteAsync(new[] { part });
        await stream.ReadAtLeastAsync(buffer, 1, throwOnEndOfStream: false); // until the client leaves
    }
}
