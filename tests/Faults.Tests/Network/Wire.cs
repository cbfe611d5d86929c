namespace OrleansKv.Faults.Network;

/// <summary>What happens to the packets that one host sends to another.</summary>
/// <param name="Loss">The share that is lost, 0 to 1.</param>
internal readonly record struct Wire(bool IsCut, TimeSpan Delay, TimeSpan Jitter, double Loss)
{
    public static readonly Wire Cut = new() { IsCut = true };

    /// <summary>The bandwidth, which all limited wires to the same host share; 0: unlimited.</summary>
    public int BytesPerSecond { get; init; }

    /// <summary>The TCP ports whose packets are all lost, whether they are from or to such a port.</summary>
    public int[]? CutPorts { get; init; }
}
