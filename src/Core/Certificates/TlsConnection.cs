using System.Net.Security;

namespace OrleansKv;

/// <summary>
/// Begins TLS in the ConnectCallback of a SocketsHttpHandler, which then makes no handshake itself. The handler's own
/// TLS options cannot change once it is in use, but certificates do.
/// </summary>
internal static class TlsConnection
{
    /// <summary>Performs the client's TLS handshake, and returns the encrypted stream.</summary>
    /// <param name="connection">Closed if the handshake fails.</param>
    /// <param name="options">Modified by this call, so they must not be shared between connections.</param>
    public static async ValueTask<Stream> SecureAsync(
        Stream connection, SocketsHttpConnectionContext target, SslClientAuthenticationOptions options,
        CancellationToken cancellation)
    {
        options.TargetHost = target.InitialRequestMessage.RequestUri!.IdnHost;
        var tls = new SslStream(connection);
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
