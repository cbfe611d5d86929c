using System.Net.Sockets;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Http;

/// <summary>Queries one node, with a short timeout and without retries.</summary>
/// <param name="maxWait">Longest wait for an answer; 2 s when null.</param>
internal sealed class NodeClient(TimeProvider time, Access? access = null, TimeSpan? maxWait = null) : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>The longest wait for a port to accept or refuse. Windows needs two seconds to refuse.</summary>
    private static readonly TimeSpan TakenTimeout = TimeSpan.FromSeconds(5);

    private readonly Attempts _attempts = new(time, access: access);

    /// <summary>A node's status, or why there is none.</summary>
    internal readonly record struct Answer(ClusterStatus? Status, Silence? Silence)
    {
        /// <inheritdoc cref="SilenceKind.Down"/>
        public bool IsDown => Silence?.Kind == SilenceKind.Down;

        public string Word => Status is not null ? "up" : IsDown ? "down" : Conversion ?? "no answer";

        /// <inheritdoc cref="Silence.Conversion"/>
        public string? Conversion => Silence?.Conversion;
    }

    public async Task<bool> IsReadyAsync(Server server, CancellationToken cancellation) =>
        await TryAsync(server, "/_/health/ready", cancellation)
            is Attempt<KvReply>.Answered({ Succeeded: true }, _);

    /// <returns>Null if the node does not answer, or the answer is not a status.</returns>
    public async Task<ClusterStatus?> StatusAsync(Server server, CancellationToken cancellation) =>
        (await AnswerAsync(server, cancellation)).Status;

    /// <summary>What the node reports about itself, or why it reports nothing.</summary>
    public async Task<Answer> AnswerAsync(Server server, CancellationToken cancellation)
    {
        var attempt = await TryAsync(server, "/_/cluster", cancellation);
        return attempt is Attempt<KvReply>.Answered({ Succeeded: true } reply, _)
            && Parse(reply.Body.Span) is { Nodes: not null } status
                ? new(status, null)
                : new(null, Silence.Of(attempt));
    }

    private static ClusterStatus? Parse(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, StatusJson.Default.ClusterStatus);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether any process accepts connections at the server's address.</summary>
    public static async Task<bool> IsTakenAsync(Server server, CancellationToken cancellation)
    {
        var uri = new Uri(server.Address);
        try
        {
            using var socket = await new Dialer(TakenTimeout).ConnectAsync(uri.IdnHost, uri.Port, cancellation);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    public void Dispose() => _attempts.Dispose();

    private async Task<Attempt<KvReply>> TryAsync(Server server, string path, CancellationToken cancellation)
    {
        var unresolved = await _attempts.ResolveAsync(server, cancellation);
        cancellation.ThrowIfCancellationRequested();
        if (unresolved is not null) return unresolved;
        return await _attempts.TryAsync(server, new(HttpMethod.Get, path), maxWait ?? MaxWait, cancellation);
    }
}
