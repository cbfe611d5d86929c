using Microsoft.Extensions.Logging;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>Gives a replica real threads and sockets, where the simulation substitutes its own.</summary>
internal sealed class NodeEnvironment(NodeOptions options) : INodeEnvironment
{
    /// <summary>
    /// The number of threads for background work: about one for each loop that reads the disk. More threads would only
    /// compete with requests.
    /// </summary>
    private const int BackgroundThreads = 6;

    /// <summary>
    /// The threads for disk reads. The pool has no limit, because <see cref="DiskReads"/> limits the concurrent reads
    /// itself.
    /// </summary>
    private readonly BlockingThreads _readers = new("disk read", int.MaxValue);
    private readonly BlockingThreads _background = new("background", BackgroundThreads);
    private readonly ProcessorLoad _load = ProcessorLoad.OfThisProcess();

    public DateTimeOffset? CertificateExpires => options.Certificates?.Expires;

    public string? ExpiringAuthority => options.Certificates?.Current.Expiry.Authority;

    IClockMemory? INodeEnvironment.ClockMemory =>
        Directory.Exists(options.DataFolder) ? new ClockFile(options.DataFolder) : null;

    /// <summary>Creates the replica of a node in this process, without starting it.</summary>
    /// <param name="fatal">
    /// Called when the node must end: its disk failed, or it is in the wrong cluster. The exception has a one-line
    /// message for the operator.
    /// </param>
    /// <param name="noVote">Why this store must not vote, whatever the peers say; null if it may.</param>
    public static ReplicaHost NewReplica(
        NodeOptions options, IAcceptorStore disk, ILoggerFactory logs, TimeProvider time, Action<Exception> fatal,
        string? noVote = null) => NewReplica(options, disk, logs, time, fatal, noVote, machine: null);

    internal static ReplicaHost NewReplica(
        NodeOptions options, IAcceptorStore disk, ILoggerFactory logs, TimeProvider time, Action<Exception> fatal,
        string? noVote, INodeEnvironment? machine) =>
#pragma warning disable RS0030 // the simulation gives a seed
        new(options.Replica, disk, logs, time, fatal, noVote, Random.Shared.Next(),
            machine ?? new NodeEnvironment(options));
#pragma warning restore RS0030

    /// <summary>Creates the engine on top of a replica.</summary>
    /// <param name="hasTokens">Whether clients need a token or a certificate of the cluster.</param>
    public static StoreEngine NewEngine(
        ReplicaHost replica, LimitOptions limits, ILogger? audit = null, bool hasTokens = false) => new(
        replica.Store, replica.Watches, replica.Ids, limits, replica.StoreTime,
        hasTokens ? replica.SystemKeys : null, audit);

    IWriterThread INodeEnvironment.Thread(string name) => new WriterThread(name);

    bool INodeEnvironment.SampleSaturation() => _load.SampleSaturation();

    void INodeEnvironment.Offload(Action work) => _readers.Run(work);

    Task INodeEnvironment.RunInBackground(Func<Task> loop) => _background.RunLoop(loop);

    IPeerTransport INodeEnvironment.Transport(NodeId peer, string address) =>
        new HttpPeerTransport(peer, address, options.Certificates);

    IPeerServer INodeEnvironment.Server(ILocalNode self, ILoggerFactory logs) =>
        new PeerServer(options.Self.PeerListener, self, logs, options.Certificates);
}
