namespace OrleansKv.Providers;

/// <summary>The value of an entry of the grain directory, as JSON.</summary>
internal sealed record DirectoryRow(string Silo, string Activation, long MembershipVersion)
{
    public static DirectoryRow Of(GrainAddress address) => new(
        address.SiloAddress?.ToParsableString()
        ?? throw new ArgumentException("The address of a grain must name its silo.", nameof(address)),
        address.ActivationId.ToParsableString(), address.MembershipVersion.Value);

    public GrainAddress ToAddress(GrainId grain) => new()
    {
        GrainId = grain,
        SiloAddress = SiloAddress.FromParsableString(Silo),
        ActivationId = ActivationId.FromParsableString(Activation),
        MembershipVersion = new(MembershipVersion),
    };
}
