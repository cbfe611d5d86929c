namespace OrleansKv;

/// <summary>
/// A problem that a silo has stored in the keys of its application, as JSON, for 'kv doctor' and for later silos.
/// </summary>
/// <param name="Silo">Its name and address.</param>
/// <param name="Lease">The key of the silo's lease, if the notice applies only once that key has expired.</param>
internal sealed record SiloNotice(string Silo, string Problem, string Advice, string? Lease = null)
{
    /// <summary>
    /// The key prefix of all notices. All clusters of an Orleans service share it, and a restore skips it.
    /// </summary>
    public const string Prefix = Applications.Transient + "~notices/";

    /// <summary>The prefix of reports of lost states, which outlast their silos.</summary>
    public const string Losses = Prefix + "losses/";

    /// <summary>The prefix of warnings, which expire unless their silos renew them.</summary>
    public const string Warnings = Prefix + "warnings/";
}
