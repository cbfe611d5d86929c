using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>The exit codes of a node that fails. They tell a service manager whether a restart can help.</summary>
/// <remarks>docs/troubleshooting.md, Exit codes.</remarks>
internal static class ExitCodes
{
    /// <summary>
    /// The exit code for a failure that may be temporary, such as a full disk or a port in use: start the node again.
    /// </summary>
    public const int Failed = 1;

    /// <summary>
    /// The exit code for a failure that a restart would only repeat, until an operator fixes its cause.
    /// </summary>
    /// <remarks>EX_CONFIG of sysexits.h.</remarks>
    public const int NotRestartable = 78;

    /// <summary>Returns the exit code for a fatal error.</summary>
    /// <param name="hasStarted">
    /// Whether the node was already running. It has then recorded any disk damage, so a restart succeeds and serves
    /// without voting.
    /// </param>
    public static int Of(Exception e, bool hasStarted) => e switch
    {
        StartException start => start.IsTransient ? Failed : NotRestartable,
        StoreException { IsLasting: true } => NotRestartable,
        StoreException { IsDamage: true } when !hasStarted => NotRestartable,
        _ => Failed,
    };
}
