using Microsoft.Extensions.Logging;

namespace OrleansKv.Silo;

/// <summary>
/// All log messages of this project, with event ids from 100 to 199: the start of a node, its readiness, its silo, its
/// stop.
/// </summary>
internal static partial class Log
{
    /// <summary>
    /// The event id of the last log line of a node that exits on a fatal error. That line is written without a logger.
    /// </summary>
    public const int EndsByItself = 106;

    [LoggerMessage(100, LogLevel.Information,
        "{Node} starts: OrleansKv {Version}, {Addresses}, data {Data}, pid {Pid}")]
    public static partial void Starting(
        ILogger log, NodeId node, string version, string addresses, string data, int pid);

    [LoggerMessage(101, LogLevel.Information, "{Node} is ready: it serves requests")]
    public static partial void Ready(ILogger log, NodeId node);

    [LoggerMessage(102, LogLevel.Warning, "{Node} is no longer ready: {Problem}")]
    public static partial void NotReady(ILogger log, NodeId node, string? problem);

    [LoggerMessage(103, LogLevel.Information, "{Node} is ready again")]
    public static partial void ReadyAgain(ILogger log, NodeId node);

    [LoggerMessage(104, LogLevel.Information, "{Node} stops: {Signal}")]
    public static partial void Stopping(ILogger log, NodeId node, string? signal);

    [LoggerMessage(105, LogLevel.Information, "{Node} stopped after {Seconds:0.0} s")]
    public static partial void Stopped(ILogger log, NodeId node, double seconds);

    [LoggerMessage(110, LogLevel.Information,
        "{Node} runs without a silo: the cluster file has no \"membership\"")]
    public static partial void NoSilo(ILogger log, NodeId node);

    [LoggerMessage(111, LogLevel.Debug, "The silo of {Node} starts")]
    public static partial void SiloStarting(ILogger log, NodeId node);

    [LoggerMessage(112, LogLevel.Information, "The silo of {Node} is up")]
    public static partial void SiloUp(ILogger log, NodeId node);

    [LoggerMessage(113, LogLevel.Warning,
        "The silo of {Node} is not up: {Reason}. The node serves without it and tries again every 2 s")]
    public static partial void SiloDown(ILogger log, NodeId node, string reason);

    [LoggerMessage(114, LogLevel.Warning, "The silo of {Node} ended and is being restarted: {Reason}")]
    public static partial void SiloReplaced(ILogger log, NodeId node, string reason);

    [LoggerMessage(115, LogLevel.Debug, "The silo of {Node} did not stop in an orderly way: {Reason}")]
    public static partial void SiloStopFailed(ILogger log, NodeId node, string reason);

    [LoggerMessage(118, LogLevel.Error, "{Node} serves without a silo: {Reason}")]
    public static partial void SiloRefused(ILogger log, NodeId node, string reason);

    [LoggerMessage(155, LogLevel.Warning, "{Problem}. The node serves, but no silo can join or be evicted")]
    public static partial void DatabaseDown(ILogger log, string problem);

    [LoggerMessage(156, LogLevel.Information, "{Node} can use the membership table again")]
    public static partial void DatabaseBack(ILogger log, NodeId node);

    [LoggerMessage(120, LogLevel.Warning,
        "{Node} cannot report its state to systemd: {Reason}. It serves, but a unit with Type=notify does not count as"
        + " started: check NOTIFY_SOCKET")]
    public static partial void SystemdFailed(ILogger log, NodeId node, string reason);

    [LoggerMessage(150, LogLevel.Information, "{Node} has read the cluster file again: {Nodes}")]
    public static partial void NodesChanged(ILogger log, NodeId node, string nodes);

    [LoggerMessage(151, LogLevel.Error, "{Node} keeps the nodes that it knows, and ignores its cluster file: {Reason}")]
    public static partial void ClusterFileRejected(ILogger log, NodeId node, string reason);

    [LoggerMessage(152, LogLevel.Information, "{Node} uses its cluster file again")]
    public static partial void ClusterFileUsable(ILogger log, NodeId node);

    [LoggerMessage(153, LogLevel.Information, "{Node} uses the new value of {Options} only after a restart")]
    public static partial void RestartNeeded(ILogger log, NodeId node, string options);

    [LoggerMessage(154, LogLevel.Information, "The silo of {Node} stops, because the node has no vote anymore")]
    public static partial void SiloRemoved(ILogger log, NodeId node);

    [LoggerMessage(140, LogLevel.Information,
        "{Node} converts its store to the format of this program, and serves when that is done. If it is stopped, the"
        + " next start begins again")]
    public static partial void ConversionStarts(ILogger log, NodeId node);

    [LoggerMessage(141, LogLevel.Information, "{Node} is converting, {Percent} %")]
    public static partial void Converting(ILogger log, NodeId node, int percent);

    [LoggerMessage(142, LogLevel.Information, "{Node} converted its store in {Seconds:0.0} s")]
    public static partial void Converted(ILogger log, NodeId node, double seconds);

    [LoggerMessage(130, LogLevel.Information,
        "{Node} serves Redis clients at {Address}. Before going back to a version without a Redis port, remove"
        + " \"redis\" from the cluster file")]
    public static partial void ServesRedis(ILogger log, NodeId node, string address);
}
