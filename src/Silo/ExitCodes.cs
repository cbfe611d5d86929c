using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>How a node ends by itself, for the service manager that restarts it.</summary>
/// <remarks>docs/troubleshooting.md, Exit codes.</remarks>
internal static class ExitCodes
{
    /// <summary>The reason may pass, such as a full disk or a port in use: start the node again.</summary>
    public const int Failed = 1;

    /// <summary>Every start would end in the same way until something is changed.</summary>
    /// <remarks>EX_CONFIG of sysexits.h.</remarks>
    public const int NotRestartable = 78;

    /// <param name="hasStarted">
    /// Damage that a running node meets is recorded: the next start serves, without a vote.
    /// </param>
    public static int Of(Exception e, bool hasStarted) => e switch
    {
        StartException start => start.MayPass ? Failed : NotRestartable,
        StoreException { IsLasting: true } => NotRestartable,
        StoreException { IsDamage: true } when !hasStarted => NotRestartable,
        _ => Failed,
    };
}
