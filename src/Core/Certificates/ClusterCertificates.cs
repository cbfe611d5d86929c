using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>
/// The certificate of a node or an Orleans client, together with its cluster's CA certificates. 'kv certs' creates them
/// in one folder: ca.crt, NAME.crt and NAME.key. Files are reloaded when they change.
/// </summary>
public sealed class ClusterCertificates
{
    /// <summary>The most intermediate CAs to cache: far more than one company has, old and new.</summary>
    private const int MaxIntermediates = 64;

    private readonly CertificateOwner _owner;
    private readonly string[] _paths;
    private volatile CertificateSet _current;

    /// <summary>
    /// An LRU cache of the intermediate CAs of accepted certificates, newest last; also its own lock. Only a full
    /// handshake sends them, but they are needed to check resumed sessions and open connections too.
    /// </summary>
    private readonly OrderedDictionary<string, X509Certificate2> _intermediates = [];

    private ClusterCertificates(CertificateOwner owner, string folder)
    {
        _owner = owner;
        var file = (owner.IsClient ? "client-" : "") + owner.Name;
        _paths = [.. new[] { "ca.crt", file + ".crt", file + ".key" }.Select(name => Path.Combine(folder, name))];
        _current = new(ReadFiles(), owner);
    }

    /// <summary>Loads the certificate of an Orleans client, which grants full access to the cluster.</summary>
    /// <param name="folder">The folder with ca.crt, client-NAME.crt and client-NAME.key.</param>
    /// <param name="cluster">The name of the cluster, "tls": {"cluster": ...} in the cluster file.</param>
    /// <param name="name">The name with which 'kv certs create --client NAME' created the certificate.</param>
    /// <exception cref="IOException">A file cannot be read, or the certificate cannot be used.</exception>
    public static ClusterCertificates OfClient(string folder, string cluster, string name) =>
        new(new(cluster, name, IsClient: true), folder);

    /// <exception cref="IOException">A file cannot be read, or the certificate cannot be used.</exception>
    internal static ClusterCertificates OfNode(string folder, string cluster, NodeId node) =>
        new(new(cluster, node.ToString()), folder);

    internal CertificateSet Current => _current;

    internal DateTimeOffset Expires => _current.Expiry.Time;

    /// <summary>Why <see cref="Newest"/> last kept the old certificates; null if it could use the files.</summary>
    internal string? FileProblem { get; private set; }

    /// <summary>Reads the files again; if the new ones cannot be used, the old ones stay in use.</summary>
    /// <returns>Whether there are new certificates.</returns>
    /// <exception cref="IOException">A file cannot be read, or the new certificate cannot be used.</exception>
    internal bool Refresh()
    {
        var files = ReadFiles();
        if (_current.IsMadeOf(files)) return false;
        _current = new(files, _owner);
        return true;
    }

    /// <summary>
    /// Reloads changed files and returns the certificates. If the files are unusable, returns the previous ones.
    /// </summary>
    internal CertificateSet Newest()
    {
        try
        {
            Refresh();
            FileProblem = null;
        }
        catch (IOException e)
        {
            FileProblem = e.Message; // the next connection tries again
        }
        return _current;
    }

    /// <param name="handshake">The chain that TLS passes to its callback, with what the other side has sent.</param>
    /// <returns>Who presents this certificate; null unless it is a valid one of this cluster.</returns>
    internal CertificateOwner? OwnerOf(X509Certificate? remote, X509Chain? handshake = null)
    {
        if (remote is null) return null;
        var certificate = remote as X509Certificate2 ?? new(remote);
        List<X509Certificate2> intermediates = [.. handshake?.ChainPolicy.ExtraStore ?? []];
        lock (_intermediates) intermediates.AddRange(_intermediates.Values.Reverse());
        intermediates.AddRange(_current.Issuers); // they show below which root a listed CA is
        var chain = CertificateChain.Of(certificate, intermediates, _current.Authorities);
        if (chain.Problem is not null || CertificateOwner.In(certificate, _owner.Cluster) is not { } owner) return null;
        foreach (var intermediate in chain.Intermediates) Remember(intermediate);
        return owner;
    }

    /// <summary>
    /// Creates a chain policy that trusts only the given CAs, and downloads nothing that a certificate refers to.
    /// </summary>
    internal static X509ChainPolicy Trust(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        // A CA that was extended has two certificates for one key. The first match is used, so the newer goes first.
        policy.CustomTrustStore.AddRange(authorities.OrderByDescending(authority => authority.NotAfter).ToArray());
        return policy;
    }

    private CertificateFile[] ReadFiles() => Array.ConvertAll(_paths, CertificateFile.Read);

    private void Remember(X509Certificate2 intermediate)
    {
        lock (_intermediates)
        {
            _intermediates.Remove(intermediate.Thumbprint);
            _intermediates.Add(intermediate.Thumbprint, intermediate);
            if (_intermediates.Count > MaxIntermediates) _intermediates.RemoveAt(0);
        }
    }
}
