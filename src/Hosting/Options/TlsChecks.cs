using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>Validates the "tls" settings and the certificates before a node starts.</summary>
internal static class TlsChecks
{
    /// <summary>The minimum length of a configured first token, so that it cannot be guessed.</summary>
    private const int ShortestToken = 32;

    /// <exception cref="StartException">
    /// The cluster name is missing or invalid, or the first token is invalid.
    /// </exception>
    internal static ClusterTls Checked(this ClusterTls tls, Settings given)
    {
        if (!CertificateOwner.IsLabel(tls.Cluster))
            throw new StartException(
                $"{given.Where("tls.cluster")}, the name of the cluster, is '{tls.Cluster}': write"
                + " \"tls\": { \"cluster\": \"prod\" } in the cluster file, or set ORLEANSKV_TLS__CLUSTER=prod, with"
                + " letters, digits and hyphens");
        if (tls.FirstToken is { } token
            && (token.Length < ShortestToken || token.AsSpan().ContainsAnyExceptInRange('!', '~')))
            throw new StartException(
                $"{given.Where("tls.firstToken")} must have at least {ShortestToken} printable ASCII characters and no"
                + " spaces: 'openssl rand -hex 32' prints a good one");
        return tls with { Folder = tls.FolderBeside(given.File) };
    }

    /// <exception cref="StartException">The certificates cannot be used.</exception>
    public static ClusterCertificates Open(this ClusterTls tls, NodeId node)
    {
        try
        {
            return ClusterCertificates.OfNode(tls.Folder, tls.Cluster!, node);
        }
        catch (IOException e)
        {
            var advice = e is FileNotFoundException or DirectoryNotFoundException
                ? "; './kv certs create' creates certificates"
                : ""; // the message has its own
            throw new StartException(e.Message.TrimEnd('.') + advice, e);
        }
    }
}
