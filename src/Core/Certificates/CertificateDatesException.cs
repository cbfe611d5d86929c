namespace OrleansKv;

/// <summary>The cause of a refused certificate if the time is outside the period in which its chain is valid.</summary>
internal sealed class CertificateDatesException(DateTimeOffset validFrom, DateTimeOffset validUntil)
    : IOException($"The certificate is valid from {validFrom:u} until {validUntil:u}.")
{
    public DateTimeOffset ValidFrom => validFrom;

    public DateTimeOffset ValidUntil => validUntil;
}
