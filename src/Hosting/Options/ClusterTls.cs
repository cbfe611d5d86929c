using System.ComponentModel;
using System.Security.Cryptography;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The object "tls" of the cluster file. With it, every port speaks TLS, nodes and Orleans clients need a certificate
/// of the cluster's CA, and HTTP clients need a token.
/// </summary>
/// <param name="Cluster">The name of the cluster in its certificates.</param>
/// <param name="Folder">
/// The folder with the certificates, relative to the cluster file; without one, to the working folder.
/// </param>
/// <param name="FirstToken">
/// With it a new cluster creates the admin token by itself. Null: 'kv token bootstrap' does, on the machine of a node.
/// </param>
public sealed record ClusterTls(
    [property: Description("letters, digits, hyphens")] string? Cluster = null,
    [property: Description("a folder")] string Folder = "certs",
    [property: Description("32 printable characters or more"), PasswordPropertyText(true)] string? FirstToken = null)
{
    /// <summary>Long enough that it cannot be guessed.</summary>
    private const int ShortestToken = 32;

    /// <exception cref="StartException">The name is missing, or is not a name.</exception>
    internal ClusterTls Checked(Settings given)
    {
        if (!CertificateOwner.IsLabel(Cluster))
            throw new StartException(
                $"{given.Where("tls.cluster")}, the name of the cluster, is '{Cluster}': write"
                + " \"tls\": { \"cluster\": \"prod\" } in the cluster file, or set ORLEANSKV_TLS__CLUSTER=prod, with"
                + " letters, digits and hyphens");
        if (FirstToken is { } token
            && (token.Length < ShortestToken || token.AsSpan().ContainsAnyExceptInRange('!', '~')))
            throw new StartException(
                $"{given.Where("tls.firstToken")} must have at least {ShortestToken} printable ASCII characters and no"
                + " spaces: 'openssl rand -hex 32' prints a good one");
        var home = Path.GetDirectoryName(Path.GetFullPath(given.File ?? "cluster.json"))!;
        return this with { Folder = Path.Combine(home, Folder) };
    }

    /// <exception cref="StartException">The certificates cannot be used.</exception>
    public ClusterCertificates Open(NodeId node)
    {
        try
        {
            return ClusterCertificates.OfNode(Folder, Cluster!, node);
        }
        catch (IOException e)
        {
            // 'certs create' refuses to replace a certificate, even one that has expired.
            var advice = e.InnerException is CryptographicException
                ? $"'./kv certs renew {node}' creates a new one"
                : "'./kv certs create' creates certificates";
            throw new StartException($"{e.Message.TrimEnd('.')}; {advice}", e);
        }
    }
}
