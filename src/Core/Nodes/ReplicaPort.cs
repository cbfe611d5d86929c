namespace OrleansKv;

/// <summary>Lets a client recognize that it has connected to the nodes' peer port instead of the HTTP port.</summary>
internal static class ReplicaPort
{
    /// <summary>
    /// The body of the 404 response that the peer port gives a client. Clients recognize this text, so it must not
    /// change.
    /// </summary>
    public const string Answer = "This is the replica port of an OrleansKv node. Clients use its HTTP port.\n";
}
