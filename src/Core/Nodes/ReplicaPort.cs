namespace OrleansKv;

/// <summary>The port at which the nodes reach each other, as a client sees it that was given the wrong port.</summary>
internal static class ReplicaPort
{
    /// <summary>The body of the 404 with which it answers. Clients recognize it, so it must not change.</summary>
    public const string Answer = "This is the replica port of an OrleansKv node. Clients use its HTTP port.\n";
}
