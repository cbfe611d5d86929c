namespace OrleansKv.Storage;

/// <summary>Identifies a replica's store: its random disk id, its node, and its recent starts.</summary>
/// <param name="DiskId">Random, generated when the store is created.</param>
/// <param name="Starts">
/// The recent starts of the store. Each opening adds one, with a random id and the current change number, and syncs it
/// under the folder's exclusive lock before anything else is written.
/// </param>
internal sealed record StoreIdentity(Guid DiskId, NodeId Node, StartHistory Starts)
{
    /// <summary>The store's current boot number, which increases each time the store is opened.</summary>
    public long Boot => Starts.Boot;

    public static StoreIdentity New(Guid diskId, NodeId node, Guid start) =>
        new(diskId, node, StartHistory.First(start));

    /// <summary>Returns this identity with one more opening of the store recorded.</summary>
    /// <param name="recovered">The change number that the store holds.</param>
    public StoreIdentity Next(Guid start, long recovered) => this with { Starts = Starts.Next(start, recovered) };
}
