using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.TestKit;

/// <summary>
/// A connection to a Redis port. A reply is shown as it was sent, with spaces for line ends and \xNN for what is not
/// printable: "*1 $2 ab".
/// </summary>
public sealed class RespClient(Socket socket, Stream stream) : IDisposable
{
    public const string Closed = "closed";

    private readonly StreamReader _replies = new(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);

    public Socket Socket => socket;

    public static async Task<RespClient> ConnectAsync(string address, SslClientAuthenticationOptions? tls = null)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPEndPoint.Parse(address));
        var stream = new NetworkStream(socket, ownsSocket: true);
        if (tls is null) return new(socket, stream);
        var secured = new SslStream(stream);
        await secured.AuthenticateAsClientAsync(tls);
        return new(socket, secured);
    }

    /// <summary>A request as an array of bulk strings; each character is a byte.</summary>
    public static string Frame(params string[] arguments) =>
        $"*{arguments.Length}\r\n" + string.Concat(arguments.Select(one => $"${one.Length}\r\n{one}\r\n"));

    /// <param name="bytes">Each character is a byte.</param>
    public Task SendAsync(string bytes) => stream.WriteAsync(Encoding.Latin1.GetBytes(bytes)).AsTask().Soon();

    /// <summary>Sends plain lines together, and reads a reply for each.</summary>
    /// <returns>The replies, separated by " | ".</returns>
    public async Task<string> AskAsync(params string[] lines)
    {
        await SendAsync(string.Concat(lines.Select(line => line + "\r\n")));
        return await ReadAsync(lines.Length);
    }

    public async Task<string> ReadAsync(int count = 1)
    {
        var replies = new List<string>();
        try
        {
            while (replies.Count < count) replies.Add((await NextAsync().Soon()).TrimEnd());
        }
        catch (IOException)
        {
            replies.Add(Closed);
        }
        return string.Join(" | ", replies);
    }

    public void Dispose() => _replies.Dispose();

    private async Task<string> NextAsync()
    {
        var line = await _replies.ReadLineAsync() ?? throw new EndOfStreamException();
        var reply = new StringBuilder(line + " ");
        if (line[0] is '$' or '=' && int.Parse(line[1..]) is >= 0 and var length)
        {
            var bytes = new char[length + 2];
            if (await _replies.ReadBlockAsync(bytes) < bytes.Length) throw new EndOfStreamException();
            Assert.Equal("\r\n", new(bytes[length..]));
            foreach (var one in new string(bytes).Replace("\r\n", " "))
                _ = one is >= ' ' and <= '~' ? reply.Append(one) : reply.Append($"\\x{(int)one:x2}");
        }
        else if (line[0] is '*' or '~' or '>' or '%')
            for (var i = int.Parse(line[1..]) * (line[0] == '%' ? 2 : 1); i > 0; i--) reply.Append(await NextAsync());
        return reply.ToString();
    }
}
