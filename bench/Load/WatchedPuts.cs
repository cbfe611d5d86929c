using System.Net;
using System.Text;

namespace OrleansKv.Load;

/// <summary>One client that watches key 0. A put of that key ends when its event has arrived.</summary>
/// <param name="puts"><see cref="Protocol.Plain"/> or <see cref="Protocol.EtcdGateway"/>.</param>
public sealed class WatchedPuts(Protocol puts) : Protocol
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { MaxResponseDrainSize = 0 });

    public override async ValueTask<IConnection> ConnectAsync(IPEndPoint server, CancellationToken cancellation)
    {
        using var watch = puts == Plain
            ? new HttpRequestMessage(HttpMethod.Get, $"http://{server}/_/watch?prefix={KeyName(0)}")
            : new HttpRequestMessage(HttpMethod.Post, $"http://{server}/v3/watch")
            {
                Content = new StringContent($$$"""{"create_request":{"key":"{{{Load.EtcdGateway.Base64(0)}}}"}}"""),
            };
        var answer = await Http.SendAsync(watch, HttpCompletionOption.ResponseHeadersRead, cancellation);
        var events = new StreamReader(await answer.Content.ReadAsStreamAsync(cancellation), Encoding.UTF8);
        await events.ReadLineAsync(cancellation); // the watch has begun
        return new Connection(await puts.ConnectAsync(server, cancellation), events);
    }

    private sealed class Connection(IConnection calls, StreamReader events) : IConnection
    {
        /// <summary>Both systems send a random value as base64, and an event may be repeated.</summary>
        public async ValueTask<Ending> PutAsync(long key, ReadOnlyMemory<byte> value, CancellationToken cancellation)
        {
            if (await calls.PutAsync(0, value, cancellation) != Ending.Success) return Ending.Failure;
            var expected = Convert.ToBase64String(value.Span);
            while (await events.ReadLineAsync(cancellation) is { } line)
                if (line.Contains(expected, StringComparison.Ordinal))
                    return Ending.Success;
            throw new IOException("The watch has ended.");
        }

        public ValueTask<Ending> GetAsync(long key, CancellationToken cancellation) =>
            calls.GetAsync(key, cancellation);

        public void Dispose()
        {
            calls.Dispose();
            events.Dispose();
        }
    }
}
