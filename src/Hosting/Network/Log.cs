using Microsoft.Extensions.Logging;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// All log messages of this project. It shares the event ids from 20 to 29 with the replica, and those from 100 to 199
/// with the node program.
/// </summary>
internal static partial class Log
{
    [LoggerMessage(20, LogLevel.Warning,
        "Refused a connection from {Remote} on the peer port: {Reason} Only nodes of this cluster, of the same"
        + " version, may connect to it")]
    public static partial void PeerRefused(ILogger log, string remote, string reason);

    [LoggerMessage(107, LogLevel.Information, "{Node} uses a new certificate, valid until {Expires:u}")]
    public static partial void CertificateChanged(ILogger log, NodeId node, DateTimeOffset expires);

    [LoggerMessage(108, LogLevel.Error,
        "{Node} keeps its old certificate, because the new files cannot be used: {Reason}")]
    public static partial void CertificateRejected(ILogger log, NodeId node, string reason);

    [LoggerMessage(109, LogLevel.Warning, "The certificate of {Node} expires at {Expires:u}; {Advice}")]
    public static partial void CertificateExpires(ILogger log, NodeId node, DateTimeOffset expires, string advice);

    [LoggerMessage(143, LogLevel.Information,
        "{Node} restores {Keys} keys from {File}, a backup of {Taken:u}. If stopped, it begins again")]
    public static partial void Restoring(ILogger log, NodeId node, long keys, string file, DateTimeOffset taken);

    [LoggerMessage(144, LogLevel.Information, "{Node} restored {Keys} keys from {File}")]
    public static partial void Restored(ILogger log, NodeId node, long keys, string file);

    [LoggerMessage(175, LogLevel.Information,
        "{Node} waits for {Nodes} before it restores the backup: all nodes must agree on the first revision")]
    public static partial void RestoreWaits(ILogger log, NodeId node, string nodes);

    [LoggerMessage(176, LogLevel.Information,
        "{Node} left out {Keys} holders and waiters of locks. A lock that was held is not granted before its saved "
        + "expiry")]
    public static partial void LocksLeftOut(ILogger log, NodeId node, long keys);

    [LoggerMessage(145, LogLevel.Warning,
        "{Node} does not restore {File}: {Reason}. A backup is restored only if all nodes start with empty folders")]
    public static partial void NotRestored(ILogger log, NodeId node, string file, string reason);

    [LoggerMessage(146, LogLevel.Information, "{Node} wrote and verified a backup of {Keys} keys: {File}")]
    public static partial void BackedUp(ILogger log, NodeId node, long keys, string file);

    [LoggerMessage(147, LogLevel.Information, "A backup of {Keys} keys of {Scope} was completed by {Holder}")]
    public static partial void BackupReported(ILogger log, long keys, string scope, string holder);

    [LoggerMessage(148, LogLevel.Error, "The automatic backup of {Node} failed, and will be retried: {Reason}")]
    public static partial void BackupFailed(ILogger log, NodeId node, string reason);

    [LoggerMessage(139, LogLevel.Warning, "The backup {File} was deleted or damaged, and will be replaced")]
    public static partial void BackupLost(ILogger log, string file);

    [LoggerMessage(116, LogLevel.Information, "The token '{Token}' was created from the configuration")]
    public static partial void FirstTokenCreated(ILogger log, string token);

    [LoggerMessage(117, LogLevel.Error,
        "The token '{Token}' was not created from the configuration: {Reason}. Restart the node to try again, or create"
        + " the token with 'kv token bootstrap'")]
    public static partial void FirstTokenFailed(ILogger log, Exception error, string token, string reason);

    [LoggerMessage(119, LogLevel.Warning,
        "{Node} may open only {Files} files, so it accepts {Connections} connections of clients instead of {Wanted}:"
        + " raise the limit ('ulimit -n', or LimitNOFILE of systemd)")]
    public static partial void FewFiles(ILogger log, NodeId node, int? files, int connections, int wanted);

    [LoggerMessage(137, LogLevel.Warning,
        "The node waits for the clock of this machine: it shows {Now:u}, but the certificate is valid from {From:u}"
        + " until {Until:u}. Set the clock, for example by NTP. If it is right, replace the certificate")]
    public static partial void WaitingForClock(
        ILogger log, DateTimeOffset now, DateTimeOffset from, DateTimeOffset until);

    [LoggerMessage(138, LogLevel.Warning,
        "The backup {File} is dated in the future, but is not the newest: a clock was wrong. Delete or rename it")]
    public static partial void BackupAhead(ILogger log, string file);

    [LoggerMessage(70, LogLevel.Warning,
        "{Node} has a heap of only {HeapMiB} MiB, and may run out of memory under load: give it at least 512 MiB,"
        + " of which the heap gets three quarters")]
    public static partial void LittleMemory(ILogger log, NodeId node, long heapMiB);

    [LoggerMessage(136, LogLevel.Warning,
        "{Node} is overloaded, and refuses some requests ({Refused} since its start). They change nothing, and can be"
        + " retried. If this lasts, reduce the load, or give the nodes more processors or faster disks")]
    public static partial void Overloaded(ILogger log, NodeId node, long refused);
}
