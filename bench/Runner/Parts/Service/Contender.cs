using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>A cluster, together with the client through which it is called.</summary>
/// <param name="Client">The name of the client.</param>
/// <param name="Protocol">Returns the protocol for the given transactions, or for single keys if given null.</param>
internal sealed record Contender(Cluster Cluster, string Client, Func<TransactionKeys?, Protocol> Protocol)
{
    public const string Orleans = "orleans";
    public const string Http = "http";
    public const string Grpc = "grpc";

    public override string ToString() => $"{Cluster.Name}, {Client}";
}
