using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

/// <summary>
/// What a node uses of its machine besides disk and clock: threads and transports. The host of a node implements it
/// with sockets and TLS; the simulation has another implementation, and runs everything else of a node unchanged.
/// </summary>
internal interface INodeEnvironment
{
    /// <summary>When the certificate of the node expires; null without TLS.</summary>
    DateTimeOffset? CertificateExpires => null;

    /// <inheritdoc cref="ClusterStatus.ExpiringAuthority"/>
    string? ExpiringAuthority => null;

    /// <summary>Keeps a clock reading across restarts; null if the node saves nothing outside its store.</summary>
    IClockMemory? ClockMemory => null;

    /// <summary>Whether the node was busy since the last call, and had little processor time to spare.</summary>
    bool SampleSaturation() => false;

    /// <summary>Creates the thread of the writer of a replica.</summary>
    IWriterThread Thread(string name);

    /// <summary>Runs the work on a thread of its own, where it may wait for the disk.</summary>
    void Offload(Action work);

    /// <summary>Runs a loop that reads the disk between its awaits, on threads that serve no request.</summary>
    Task RunInBackground(Func<Task> loop) => loop();

    /// <summary>Wraps the link to the node's own replica. By default the link is used as it is.</summary>
    IReplicaLink Local(IReplicaLink link) => link;

    IPeerTransport Transport(NodeId peer, string address);

    IPeerServer Server(ILocalNode self, ILoggerFactory logs);
}
