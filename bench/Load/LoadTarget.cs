using System.Net;

namespace OrleansKv.Load;

/// <summary>The target of the load, and how its clients behave.</summary>
public sealed class LoadTarget(IReadOnlyList<IPEndPoint> nodes, Protocol protocol)
{
    public IReadOnlyList<IPEndPoint> Nodes { get; } = nodes;

    public Protocol Protocol { get; } = protocol;

    /// <summary>Each request of a client goes to the next node; otherwise a client stays with one.</summary>
    public bool Rotates { get; init; }

    /// <summary>What fails is sent to the next node, as a client with a list of nodes would.</summary>
    public bool FailsOver { get; init; }

    /// <summary>Every success is kept with its time, not only counted.</summary>
    public bool KeepsSamples { get; init; }

    /// <summary>Longest wait for an answer before the request counts as an error.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Nothing is retried after it.</summary>
    public CancellationToken End { get; init; }
}
