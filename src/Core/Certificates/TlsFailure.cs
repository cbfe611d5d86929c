using System.Security.Authentication;

namespace OrleansKv;

internal static class TlsFailure
{
    /// <summary>
    /// Explains a failed connection. A peer without TLS is recognized by the message, as .NET has no code for that.
    /// </summary>
    public static string Explain(Exception e) =>
        e is AuthenticationException && e.Message.Contains("corrupted frame", StringComparison.Ordinal)
            ? "it answers without TLS; restart it if \"tls\" was added to its cluster file"
            : e.Message;
}
