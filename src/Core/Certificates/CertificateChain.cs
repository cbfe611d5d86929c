using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>A certificate with its chain of issuing CAs, and whether that chain leads to a trusted CA.</summary>
internal sealed class CertificateChain
{
    /// <summary>
    /// The status flags by which .NET reports that a chain does not end in a trusted, self-signed root.
    /// </summary>
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    private readonly X509Certificate2[] _links;

    /// <param name="built">Built with the policy of <see cref="ClusterCertificates.Trust"/>.</param>
    public CertificateChain(X509Chain built, X509Certificate2Collection authorities)
    {
        _links = [.. built.ChainElements.Select(element => element.Certificate)];
        IsExpired = built.ChainPolicy.VerificationTime > Expiry.Time;
        IsEarly = built.ChainPolicy.VerificationTime < ValidFrom;
        Problem = ProblemOf(built, authorities);
        if (Problem is null && BypassesListedIssuers(authorities, built.ChainPolicy.ExtraStore))
            Problem = $"its issuer '{_links[0].Issuer}' is not among the issuing CAs in the CA file";
    }

    private CertificateChain(X509Certificate2 certificate, string problem)
    {
        _links = [certificate];
        Problem = problem;
    }

    /// <summary>Why the certificate is not trusted, as a phrase for an error message; null if it is trusted.</summary>
    public string? Problem { get; }

    public bool IsExpired { get; }

    /// <summary>Whether the chain is not valid yet, which usually means that the clock is wrong.</summary>
    public bool IsEarly { get; }

    /// <summary>The time from which all certificates of the chain are valid.</summary>
    public DateTimeOffset ValidFrom => _links.Max(link => link.NotBefore).ToUniversalTime();

    /// <summary>The CAs above the certificate, beginning with its issuer.</summary>
    public IEnumerable<X509Certificate2> Issuers => _links.Skip(1);

    /// <summary>The issuers without the root, which the other side must have anyway.</summary>
    public IEnumerable<X509Certificate2> Intermediates => Issuers.Where(issuer => issuer.Subject != issuer.Issuer);

    /// <summary>
    /// The earliest expiry in the chain. If a CA expires at that time, it is named, because renewing the certificate
    /// alone would not help.
    /// </summary>
    public CertificateExpiry Expiry
    {
        get
        {
            var end = _links.Min(link => link.NotAfter);
            return new(end.ToUniversalTime(), Issuers.LastOrDefault(issuer => issuer.NotAfter == end)?.Subject);
        }
    }

    /// <summary>Builds and validates the chain from a certificate to the trusted CAs.</summary>
    /// <param name="intermediates">Untrusted CA certificates that may complete the chain.</param>
    /// <param name="at">The time at which the chain must be valid; null for now.</param>
    public static CertificateChain Of(
        X509Certificate2 certificate, IEnumerable<X509Certificate2> intermediates,
        X509Certificate2Collection authorities, DateTimeOffset? at = null)
    {
        using var chain = new X509Chain { ChainPolicy = ClusterCertificates.Trust(authorities) };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates.ToArray());
        if (at is { } time) chain.ChainPolicy.VerificationTime = time.LocalDateTime;
        try
        {
            var isExplained = chain.Build(certificate) || chain.ChainStatus.Length > 0;
            if (!isExplained || chain.ChainElements.Count == 0) return new(certificate, "it cannot be verified");
            return new(chain, authorities);
        }
        catch (CryptographicException e)
        {
            return new(certificate, $"it cannot be verified ({e.Message})");
        }
    }

    /// <summary>
    /// Whether the chain reaches a trusted CA through another intermediate than those that the CA file lists below it.
    /// A file with a company's root and one issuing CA must not admit every other CA of that company to the cluster.
    /// </summary>
    /// <param name="known">Other CAs that may link a listed one to its root. They can only cause a refusal.</param>
    private bool BypassesListedIssuers(X509Certificate2Collection authorities, X509Certificate2Collection known)
    {
        // Keys are compared, because a CA that was extended has two certificates.
        var anchor = Issuers.FirstOrDefault(issuer => authorities.Any(
            trusted => trusted.GetPublicKey().AsSpan().SequenceEqual(issuer.GetPublicKey())));
        if (anchor is null || ReferenceEquals(anchor, _links[1])) return false;

        // The listed CA may be several levels down, as below a root and its policy CA.
        HashSet<string> below = [anchor.Subject];
        while (Issuers.Concat(known).FirstOrDefault(ca => below.Contains(ca.Issuer) && !below.Contains(ca.Subject))
            is { } next)
            below.Add(next.Subject);
        return authorities.Any(trusted => below.Contains(trusted.Issuer) && trusted.Subject != anchor.Subject);
    }

    private string? ProblemOf(X509Chain built, X509Certificate2Collection authorities)
    {
        if (IsExpired)
            return $"{(Expiry.Authority is { } name ? $"its CA '{name}'" : "it")} has expired, and was valid until "
                + $"{Expiry.Time:u} ({X509ChainStatusFlags.NotTimeValid})";
        if (IsEarly) return $"it is not valid before {ValidFrom:u} ({X509ChainStatusFlags.NotTimeValid})";

        // A company's issuing CA may be trusted without its root, which then vouches for no other CA. Only the missing
        // root is excused: signatures, dates and constraints up to that CA must be right. The bytes are compared,
        // because Equals goes by issuer and serial number, which anyone can copy.
        var isAnchored = Issuers.Any(issuer => authorities.Any(
            trusted => trusted.RawDataMemory.Span.SequenceEqual(issuer.RawDataMemory.Span)));
        foreach (var status in built.ChainStatus)
        {
            if ((status.Status & ~NoRoot) != 0)
                return $"{status.StatusInformation.TrimEnd('.', ' ', '\r', '\n')} ({status.Status})";
            if (!isAnchored)
                return $"its issuer '{_links[^1].Issuer}' is not in the CA file, or has another key there "
                    + $"({status.Status})";
        }
        return null;
    }
}

/// <summary>The time at which a certificate stops being accepted: the earliest expiry in its chain.</summary>
/// <param name="Authority">The subject of the CA that ends then; null if only the certificate itself does.</param>
internal sealed record CertificateExpiry(DateTimeOffset Time, string? Authority)
{
    /// <summary>How long before a certificate expires the logs and 'kv doctor' begin to warn.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromDays(30);
}
