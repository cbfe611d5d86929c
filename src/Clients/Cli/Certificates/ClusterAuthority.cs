using System.Net;
using System.Security.Cryptography;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Certificates;

/// <summary>Creates and renews the certificates of the locally configured cluster, for 'kv certs'.</summary>
internal sealed class ClusterAuthority(Terminal terminal, Home home)
{
    private const int AuthorityDays = 3650;

    private static readonly string[] ThisMachine = ["localhost", "127.0.0.1", "::1"];

    /// <summary>
    /// Wildcard addresses. A node may listen on them, but no client connects to them, so certificates omit them.
    /// </summary>
    private static readonly string[] Unspecified = [$"{IPAddress.Any}", $"{IPAddress.IPv6Any}"];

    private readonly ClusterFile _cluster = home.Cluster();

    public CertificateFolder Folder { get; } = new(home.CertificateFolder
        ?? throw CliException.Usage(
            $"{home.ConfigurationPath} has no \"tls\": add \"tls\": {{ \"cluster\": \"prod\" }}, with the name of your "
            + "cluster, and repeat the command."));

    private string Cluster => _cluster.Tls?.Cluster is { } name && CertificateOwner.IsLabel(name)
        ? name
        : throw CliException.Usage(
            $"{home.ConfigurationPath} does not name the cluster: write \"tls\": {{ \"cluster\": \"prod\" }}, with "
            + "letters, digits and hyphens.");

    /// <summary>
    /// Returns the credentials for adding or removing nodes. Such a change may revoke the rights of every node
    /// certificate on this machine, so if the CA's key is available, kv uses an in-memory client certificate instead.
    /// </summary>
    public static Access AsOperator(Terminal terminal, Home home, Access access)
    {
        if (access.Certificate is null) return access;
        var authority = new ClusterAuthority(terminal, home);
        var owner = new CertificateOwner(authority.Cluster, "kv", IsClient: true);
        try
        {
            var signer = authority.Folder.AuthorityWithKey();
            var issued = CertificateMaker.Issue(signer, owner, [], terminal.Time.GetUtcNow(), AuthorityDays);
            // While the CA is being replaced, ca.crt has more than this chain, and the nodes may not trust it yet.
            var chain = CertificateChain.Of(issued.Certificate, [], signer.Bundle);
            return chain.Issuers.Count() == signer.Bundle.Count ? access with { Certificate = () => issued } : access;
        }
        catch (Exception e) when (e is IOException or CryptographicException)
        {
            return access; // the key of the CA is elsewhere, or is not for kv to use
        }
    }

    /// <summary>Creates what is missing: the CA, and the certificates of the nodes or of one client.</summary>
    /// <returns>The names of the new certificates.</returns>
    public IReadOnlyList<string> Create(string? client, IReadOnlyList<string> hosts, int days)
    {
        var missing = Owners(client).Where(owner => !Folder.Has(FileOf(owner))).ToArray();
        if (missing.Select(FileOf).FirstOrDefault(Folder.HasKey) is { } name)
            throw CliException.Usage(
                $"{Folder.Path} has {name}.key without {name}.crt: put the certificate there, or move the key away.");
        // A CA that is incomplete or unreadable is not an absent one: no node would trust a new CA in its place.
        if (Folder.IsUnused) AddAuthority(isFirst: true);
        if (missing.Length == 0 && Folder.Authorities().Count > 0)
            throw CliException.Usage($"{Folder.Path} has these certificates already: 'kv certs renew' replaces them.");
        return Issue(missing, hosts, days);
    }

    /// <summary>Reissues the existing certificates of all nodes, one node or one client.</summary>
    /// <param name="node">Null: all nodes.</param>
    public IReadOnlyList<string> Renew(string? node, string? client, IReadOnlyList<string> hosts, int days)
    {
        var existing = Owners(client).Where(owner => Folder.Has(FileOf(owner)))
            .Where(owner => node is null || owner.Name.Equals(node, StringComparison.OrdinalIgnoreCase)).ToArray();
        return existing.Length > 0
            ? Issue(existing, hosts, days)
            : throw CliException.Usage($"{Folder.Path} has no such certificate: 'kv certs create' creates it.");
    }

    public void RenewAuthority() => AddAuthority(isFirst: false);

    private void AddAuthority(bool isFirst)
    {
        using var authority = CertificateMaker.MakeAuthority(Cluster, terminal.Time.GetUtcNow(), AuthorityDays);
        Folder.WriteAuthority(authority, isFirst);
    }

    private string[] Issue(CertificateOwner[] owners, IReadOnlyList<string> hosts, int days)
    {
        var authority = Folder.AuthorityWithKey();
        // All are made before one is written, so that a refusal changes nothing.
        var issued = Array.ConvertAll(owners, owner =>
        {
            var names = owner.IsClient ? [] : HostsOf(owner).Concat(hosts).Distinct();
            return CertificateMaker.Issue(authority, owner, names, terminal.Time.GetUtcNow(), days);
        });
        foreach (var (owner, made) in owners.Zip(issued)) Folder.Write(FileOf(owner), made.Certificate, made.Bundle);
        return [.. owners.Select(FileOf)];
    }

    private IEnumerable<CertificateOwner> Owners(string? client)
    {
        if (client is null) return _cluster.Nodes.Keys.Select(node => new CertificateOwner(Cluster, node));
        return CertificateOwner.IsLabel(client)
            ? [new CertificateOwner(Cluster, client, IsClient: true)]
            : throw CliException.Usage($"'{client}' cannot name a client: use letters, digits and hyphens.");
    }

    private static string FileOf(CertificateOwner owner) => owner.IsClient ? $"client-{owner.Name}" : owner.Name;

    /// <summary>
    /// Returns the host names and addresses for a node's certificate, which HTTP clients verify. It keeps those of the
    /// previous certificate, because --host may have added some.
    /// </summary>
    private IEnumerable<string> HostsOf(CertificateOwner node) =>
        new[] { new Uri($"https://{_cluster.Nodes[node.Name].Http}").IdnHost }.Concat(_cluster.Hosts ?? [])
            .Concat(ThisMachine).Concat(NamesBefore(node)).Where(host => !Unspecified.Contains(host));

    private IEnumerable<string> NamesBefore(CertificateOwner node)
    {
        if (!Folder.Has(FileOf(node))) return [];
        try
        {
            var old = Folder.Read(FileOf(node))[0];
            return CertificateMaker.NamesIn(old).Where(name => !CertificateOwner.IsOne(name)).ToArray();
        }
        catch (Exception e) when (e is IOException or CryptographicException)
        {
            return []; // the file is damaged, which may be why it is replaced
        }
    }
}
