using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Store;

/// <summary>
/// 'get KEY' at a local node, for scripts that call it often: what other commands need, the parser of command lines and
/// the HTTP client with its retries, takes several times as long to load as everything else together
/// (docs/decisions.md). One blocking request, and only the usual answers; whatever else happens, the ordinary command
/// runs instead, because reading a key once more is harmless.
/// </summary>
internal static class QuickGet
{
    /// <summary>A node that needs longer is left to the ordinary command, which asks the others too.</summary>
    private const int TimeoutMicroseconds = 500_000;

    /// <summary>Longer answers are left to the ordinary command.</summary>
    private const int MaxBytes = 64 * 1024;

    private static ReadOnlySpan<byte> EndOfHeaders => "\r\n\r\n"u8;

    /// <returns>The exit code; null: nothing was printed, and the ordinary command must run.</returns>
    public static int? Run(string[] arguments, Terminal terminal)
    {
        var (name, server) = arguments switch
        {
            ["get", var only] => (only, null),
            ["get", var first, "--server" or "-s", var named] => (first, named),
            _ => (null, null),
        };
        // A dash may begin an option, and U+FFFD may stand for bytes that were not text.
        if (name is null or ['-', ..] || name.Contains('\uFFFD')) return null;
        if (!Key.TryCreate(name, out var key, out _)) return null;
        try
        {
            // Only there a connection is refused or accepted immediately.
            if (Node(terminal.Environment, server) is not { } node || !IPAddress.IsLoopback(node.Address)) return null;
            return Ask(node, KeyAddress.With(KeyAddress.Path(key), "raw")) is var (status, body)
                ? Show(terminal, name, status, body)
                : null;
        }
        catch (OutputLostException e)
        {
            if (e.IsPipeClosed) return ExitCode.PipeClosed;
            Print.Error(terminal, new(ExitCode.Internal, e.Message), json: false);
            return ExitCode.Internal;
        }
        catch (Exception e) when (e is CliException or IOException or SocketException or JsonException
            or UnauthorizedAccessException or InvalidOperationException or KeyNotFoundException)
        {
            return null; // the ordinary command reports it, if it happens again
        }
    }

    /// <summary>The first node of the local cluster, or the one with this name.</summary>
    /// <returns>Null if another cluster is in use, or the node needs TLS.</returns>
    private static IPEndPoint? Node(Func<string, string?> environment, string? name)
    {
        if (environment("KV_SERVERS") is { Length: > 0 } || Target.InUse(environment) is not null) return null;
        if (IPEndPoint.TryParse(name ?? "", out var address) && address.Port != 0) return address;
        var home = environment("KV_HOME") is { Length: > 0 } named ? named : new Installation(environment).Home;
        // Without its types: to prepare them for the parser takes longer than to parse the file.
        using var file = JsonDocument.Parse(File.ReadAllBytes(Path.Combine(home, "cluster.json")));
        if (file.RootElement.TryGetProperty("tls", out _)) return null;
        foreach (var node in file.RootElement.GetProperty("nodes").EnumerateObject())
            if (name is null || node.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                return IPEndPoint.TryParse(node.Value.GetProperty("http").GetString()!, out address) ? address : null;
        return null;
    }

    /// <returns>The status and the body; null if the answer is not one of the usual ones.</returns>
    private static (int Status, byte[] Body)? Ask(IPEndPoint node, string target)
    {
        using var socket = new Socket(node.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(node);
        socket.Send(Encoding.ASCII.GetBytes($"GET {target} HTTP/1.1\r\nHost: {node}\r\nConnection: close\r\n\r\n"));
        var answer = new byte[MaxBytes];
        var length = 0;
        // A timeout of the socket would start the thread that asynchronous sockets need.
        while (length < answer.Length && socket.Poll(TimeoutMicroseconds, SelectMode.SelectRead)
            && socket.Receive(answer.AsSpan(length)) is > 0 and var more) length += more;
        return Parse(answer.AsSpan(0, length));
    }

    private static (int Status, byte[] Body)? Parse(ReadOnlySpan<byte> answer)
    {
        var end = answer.IndexOf(EndOfHeaders);
        if (end < 0) return null;
        var headers = Encoding.ASCII.GetString(answer[..end]).Split("\r\n");
        var body = answer[(end + EndOfHeaders.Length)..];
        if (!int.TryParse(Find(headers, "Content-Length: "), out var bytes) || bytes != body.Length) return null;
        return headers[0] switch
        {
            "HTTP/1.1 200 OK" when AnswerOrigin.RevisionIn(Find(headers, "ETag: ")) is not null
                && !AnswerOrigin.IsPage(Find(headers, "Content-Type: ")) => (200, body.ToArray()),
            "HTTP/1.1 404 Not Found" when ProblemText.TypeOf(body.ToArray()) is not null => (404, []),
            _ => null,
        };
    }

    private static string? Find(string[] headers, string name) =>
        headers.FirstOrDefault(line => line.StartsWith(name, StringComparison.OrdinalIgnoreCase))?[name.Length..];

    private static int? Show(Terminal terminal, string key, int status, byte[] body)
    {
        if (status == 404)
        {
            Print.Error(terminal, new(ExitCode.NotFound, $"No such key: {key}"), json: false);
            return ExitCode.NotFound;
        }
        if (!Utf8.IsValid(body)) return null;
        SingleKeyOperations.PrintText(terminal, Encoding.UTF8.GetString(body));
        return ExitCode.Ok;
    }
}
