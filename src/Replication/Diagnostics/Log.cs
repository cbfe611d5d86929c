using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Diagnostics;

/// <summary>
/// All log messages of this project, with event ids from 1 to 99: 1 to 9 formation, 10 to 19 links, 20 to 29 the peer
/// port, from 30 on background work. Each change of state logs one line; reads and writes of keys are not logged.
/// </summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Information, "{Node} belongs to cluster {Cluster:N}")]
    public static partial void Formed(ILogger log, NodeId node, Guid cluster);

    [LoggerMessage(2, LogLevel.Warning,
        "{Node} could not store the configuration of its cluster and will retry: {Reason}")]
    public static partial void NotFormed(ILogger log, NodeId node, string reason);

    [LoggerMessage(3, LogLevel.Warning, "{Node} has no vote: {Reason}")]
    public static partial void NoVote(ILogger log, NodeId node, string reason);

    [LoggerMessage(4, LogLevel.Warning, "{Node} ignores the answers of {Peer}: {Reason}")]
    public static partial void PeerWentBackward(ILogger log, NodeId node, NodeId peer, string reason);

    [LoggerMessage(5, LogLevel.Warning,
        "{Node} could not record that it has no vote; the other nodes will report it again at its next start:"
        + " {Reason}")]
    public static partial void LossNotStored(ILogger log, NodeId node, string reason);

    [LoggerMessage(6, LogLevel.Information,
        "{Node} is in configuration {Epoch}: the voters change from {Voters} to {Next}; new disks: [{Joining}]")]
    public static partial void Changing(
        ILogger log, NodeId node, long epoch, NodeSet voters, NodeSet next, NodeSet joining);

    [LoggerMessage(7, LogLevel.Information, "{Node} is in configuration {Epoch}: the voters are {Voters}")]
    public static partial void Reconfigured(ILogger log, NodeId node, long epoch, NodeSet voters);

    [LoggerMessage(8, LogLevel.Warning,
        "{Node} has canceled the change of the voters to {Next}: it has not reached {Absent} for {Seconds:f0} s. Start "
        + "those nodes, and repeat the change")]
    public static partial void ChangeCanceled(ILogger log, NodeId node, NodeSet next, NodeSet absent, double seconds);

    [LoggerMessage(9, LogLevel.Warning, "{Obstacle}")]
    public static partial void VoteDelayed(ILogger log, string obstacle);

    [LoggerMessage(10, LogLevel.Information, "{Node} is connected to {Peer} ({Address})")]
    public static partial void Connected(ILogger log, NodeId node, NodeId peer, string address);

    [LoggerMessage(11, LogLevel.Information, "{Node} is waiting for {Peer}: {Reason} ({Address})")]
    public static partial void Waiting(ILogger log, NodeId node, NodeId peer, string reason, string address);

    [LoggerMessage(12, LogLevel.Warning, "{Node} lost contact with {Peer}: {Reason} ({Address}); reconnecting")]
    public static partial void Lost(ILogger log, NodeId node, NodeId peer, string reason, string address);

    [LoggerMessage(13, LogLevel.Information, "{Node} is back in contact with {Peer} ({Address})")]
    public static partial void Recovered(ILogger log, NodeId node, NodeId peer, string address);

    [LoggerMessage(14, LogLevel.Error,
        "{Node} could not talk to {Peer} ({Address}) because of an unexpected error; it will retry")]
    public static partial void LinkFailed(
        ILogger log, Exception error, NodeId node, NodeId peer, string address);

    [LoggerMessage(15, LogLevel.Error,
        "A request to {Peer} was dropped: it could not be encoded. Please report this bug")]
    public static partial void RequestDropped(ILogger log, Exception error, NodeId peer);

    [LoggerMessage(16, LogLevel.Error, "A reply from {Peer} was dropped: handling it failed. Please report this bug")]
    public static partial void ReplyDropped(ILogger log, Exception error, NodeId peer);

    [LoggerMessage(17, LogLevel.Error,
        "A reply to a peer was dropped: it could not be encoded. Please report this bug")]
    public static partial void OwnReplyDropped(ILogger log, Exception error);

    [LoggerMessage(21, LogLevel.Warning,
        "{Node} rejected a peer message with an out-of-range value: {Reason} Check what can reach the peer port,"
        + " and the nodes' clocks")]
    public static partial void NumberRefused(ILogger log, NodeId node, string reason);

    [LoggerMessage(30, LogLevel.Warning, "{Node} could not erase deleted keys and will retry: {Reason}")]
    public static partial void ErasingFailed(ILogger log, NodeId node, string reason);

    [LoggerMessage(61, LogLevel.Error, "{Node} had an unexpected error while {Activity}, and will retry")]
    public static partial void LoopFailed(ILogger log, Exception error, NodeId node, string activity);

    [LoggerMessage(33, LogLevel.Warning,
        "{Node} has a slow disk: in the last second {Count} commits took longer than {Limit} ms, the longest"
        + " {Longest} ms. Find out what else uses the disk")]
    public static partial void CommitsSlow(ILogger log, NodeId node, int count, long limit, long longest);

    [LoggerMessage(34, LogLevel.Warning,
        "The disk of {Node} hangs: a commit has not completed for {Seconds:0.0} s; the other nodes serve its keys"
        + " until it does")]
    public static partial void DiskHangs(ILogger log, NodeId node, double seconds);

    [LoggerMessage(51, LogLevel.Warning,
        "{Node} reports that {Slow} is much slower than the other nodes: {Reason}. The others take over its keys")]
    public static partial void NodeSlow(ILogger log, NodeId node, NodeId slow, string reason);

    [LoggerMessage(52, LogLevel.Information, "{Node} no longer counts {Slow} as slow")]
    public static partial void NodeNoLongerSlow(ILogger log, NodeId node, NodeId slow);

    [LoggerMessage(35, LogLevel.Information,
        "{Node} has scrubbed its disk: {Rows} keys in {Seconds:f0} s, no damage")]
    public static partial void Scrubbed(ILogger log, NodeId node, long rows, double seconds);

    [LoggerMessage(36, LogLevel.Warning, "{Node} could not complete a scrub of its disk: {Reason}")]
    public static partial void NotScrubbed(ILogger log, NodeId node, string reason);

    [LoggerMessage(37, LogLevel.Warning, "{Node} reports a clock problem: {Problem}")]
    public static partial void ClockOff(ILogger log, NodeId node, string problem);

    [LoggerMessage(38, LogLevel.Information, "The clock of {Node} agrees with the other nodes again")]
    public static partial void ClockRight(ILogger log, NodeId node);

    [LoggerMessage(49, LogLevel.Warning,
        "{Node} saw the time of the store step {Seconds} s {Direction}: keys expire by the new time")]
    public static partial void TimeStepped(ILogger log, NodeId node, string seconds, string direction);

    [LoggerMessage(39, LogLevel.Information,
        "{Node} has compared all replicas: {Keys} keys in {Seconds:f0} s, no differences")]
    public static partial void Verified(ILogger log, NodeId node, long keys, double seconds);

    [LoggerMessage(40, LogLevel.Warning,
        "{Node} has compared all replicas: {Keys} keys in {Seconds:f0} s; {Differences}")]
    public static partial void ReplicasDiffer(
        ILogger log, NodeId node, long keys, double seconds, string differences);

    [LoggerMessage(41, LogLevel.Warning, "{Node} could not compare all replicas: {Reason}")]
    public static partial void NotVerified(ILogger log, NodeId node, string reason);

    [LoggerMessage(42, LogLevel.Information,
        "{Node} uses feature level {Level} from now on; releases that lack this level can no longer read its data")]
    public static partial void LevelRaised(ILogger log, NodeId node, int level);

    [LoggerMessage(43, LogLevel.Warning, "{Obstacle}")]
    public static partial void AwaitsUpgrade(ILogger log, string obstacle);

    [LoggerMessage(60, LogLevel.Warning,
        "The write-ahead log or manifest of {Node} was deleted or truncated, and has been replaced without a loss. The "
        + "files in store/ hold data: exclude the data folder from cleanups and log rotation")]
    public static partial void LogReplaced(ILogger log, NodeId node);

    [LoggerMessage(62, LogLevel.Information, "{Node} has decided all unfinished writes below term {Counter}")]
    public static partial void Reconciled(ILogger log, NodeId node, long counter);

    [LoggerMessage(50, LogLevel.Warning, "{Node} reports many retries: {Problem}. It has refused {Refused} so far")]
    public static partial void ManyRetries(ILogger log, NodeId node, string problem, long refused);
}
