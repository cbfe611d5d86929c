using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

/// <summary>
/// The threads and transports that a node gets from its host. The real host uses sockets and TLS. The simulation
/// substitutes its own implementation, and runs the rest of the node unchanged.
/// </summary>
internal interface INodeEnvironment
{
    /// <summary>When the certificate of the node expires; null without TLS.</summary>
    DateTimeOffset? CertificateExpires => null;

    /// <inheritdoc cref="ClusterStatus.ExpiringAuthority"/>
    string? ExpiringAuthority => null;

    /// <summary>Keeps a clock reading across restarts; null if the node saves nothing outside its store.</summary>
    IClockMemory? ClockMemory => null;

    /// <summary>Whether the node has been short of CPU since the last call.</summary>
    bool SampleSaturation() => false;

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
