namespace OrleansKv;

/// <summary>Reports that a certificate was refused because its chain has expired or is not valid yet.</summary>
internal sealed class CertificateDatesException(DateTimeOffset validFrom, DateTimeOffset validUntil)
    : IOException($"The certificate is valid from {validFrom:u} until {validUntil:u}.")
{
    public DateTimeOffset ValidFrom => validFrom;

    public DateTimeOffset ValidUntil => validUntil;
}
