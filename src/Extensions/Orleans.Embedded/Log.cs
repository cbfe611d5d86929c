using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;

namespace OrleansKv.Embedded;

/// <summary>All log messages of this project, with event ids from 750 to 799.</summary>
internal static partial class Log
{
    [LoggerMessage(750, LogLevel.Information, "The replica of this silo is node {Node} at {Address}, data {Data}")]
    public static partial void Starting(ILogger log, NodeId node, string address, string data);

    [LoggerMessage(751, LogLevel.Information, "The silo waits for the store: {Missing}")]
    public static partial void Waiting(ILogger log, string missing);

    [LoggerMessage(752, LogLevel.Warning,
        "The silo has waited {Seconds} s for the store: {Missing}. Start the nodes together: if each is started only"
        + " when the one before is ready, this never ends (Kubernetes: podManagementPolicy Parallel and"
        + " publishNotReadyAddresses)")]
    public static partial void StillWaiting(ILogger log, int seconds, string missing);

    [LoggerMessage(753, LogLevel.Warning,
        "{Node} gives full access to anyone who can reach {Address}: keep that port in a private network, like the "
        + "silo's, or set CertificateFolder")]
    public static partial void WithoutTls(ILogger log, NodeId node, string address);

    [LoggerMessage(754, LogLevel.Critical, "The replica of this silo has failed, and stores nothing more: {Reason}")]
    public static partial void ReplicaFailed(ILogger log, Exception error, string reason);

    [LoggerMessage(755, LogLevel.Warning,
        "The silo stops while the store is unavailable: its grains cannot write their state any more")]
    public static partial void Stranded(ILogger log);

    [LoggerMessage(756, LogLevel.Warning,
        "The store is unavailable once this replica has stopped, and {Silos} other silos have not stopped. Start this "
        + "silo again, or stop the others too")]
    public static partial void EndsMajority(ILogger log, int silos);

    [LoggerMessage(757, LogLevel.Warning,
        "The replica of this silo has not closed within {Seconds} s, and the host stops without it: check its disk")]
    public static partial void NotClosed(ILogger log, int seconds);

    [LoggerMessage(758, LogLevel.Warning,
        "The host's ShutdownTimeout has expired, and this replica stops although other silos may still need it. Raise "
        + "that timeout: docs/grain-state.md, Last states")]
    public static partial void LeavesOthers(ILogger log);

    [LoggerMessage(759, LogLevel.Warning,
        "The ServiceId is 'default', which Orleans clients of this store refuse. Set ServiceId and ClusterId in"
        + " ClusterOptions before you store data: it is kept under the ServiceId, and another one starts empty. To keep"
        + " data that exists, back it up, and run 'kv restore FILE --application default --as NAME'")]
    public static partial void DefaultServiceId(ILogger log);

    [LoggerMessage(760, LogLevel.Warning,
        "The ClusterId is 'default', which Orleans clients of this store refuse. Set it in ClusterOptions, while all"
        + " silos are stopped: states and reminders are kept")]
    public static partial void DefaultClusterId(ILogger log);

    [LoggerMessage(770, LogLevel.Information, "The change of the nodes is not complete: {State}")]
    public static partial void ChangePending(ILogger log, string state);

    [LoggerMessage(771, LogLevel.Information,
        "The change of the nodes is complete: the store is on {Nodes}. Joining and Leaving are no longer needed")]
    public static partial void ChangeComplete(ILogger log, string nodes);

    [LoggerMessage(772, LogLevel.Warning, "{Count} nodes survive no more failures than {Fewer}: use an odd number")]
    public static partial void EvenNodes(ILogger log, int count, int fewer);

    [LoggerMessage(773, LogLevel.Warning,
        "Nodes lacks {Nodes}, which the store still counts as down. To remove a node, keep it in Nodes and name it in"
        + " Leaving")]
    public static partial void UnlistedNodes(ILogger log, NodeSet nodes);

    [LoggerMessage(774, LogLevel.Warning,
        "The store has no replica on {Nodes}. To add a node, name it in Joining, and start it with an empty folder")]
    public static partial void NodesWithoutVote(ILogger log, string nodes);

    [LoggerMessage(775, LogLevel.Information,
        "{Node} was removed from the store. Delete {Data} once the remaining nodes have logged that the change is"
        + " complete")]
    public static partial void Removed(ILogger log, string node, string data);

    [LoggerMessage(776, LogLevel.Warning, "The silo has waited {Seconds} s for the store: {Missing}")]
    public static partial void StillChanging(ILogger log, int seconds, string missing);

    [LoggerMessage(777, LogLevel.Warning,
        "This silo is not in Nodes and holds no replica, but {Data} is not empty. If it should be a node, correct Nodes"
        + " or Self; if its node was removed, delete the folder")]
    public static partial void UnusedFolder(ILogger log, string data);
}
