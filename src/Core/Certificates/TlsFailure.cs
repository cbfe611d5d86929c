using System.Security.Authentication;

namespace OrleansKv;

internal static class TlsFailure
{
    /// <summary>The message of a failed connection. .NET has no code for an answer that is not TLS.</summary>
    public static string Explain(Exception e) =>
        e is AuthenticationException && e.Message.Contains("corrupted frame", StringComparison.Ordinal)
            ? "it answers without TLS; restart it if \"tls\" was added to its cluster file"
            : e.Message;
}
