namespace OrleansKv.Consensus;

/// <summary>A request that a node may send to a key's owner: a client's change, or a lookup of its outcome.</summary>
internal interface IForwardable
{
    Fence? Fence { get; }
}

/// <summary>A change on its way to the owner of its key.</summary>
/// <param name="Fence">Lets the sender revoke the change if no response comes (rule R68); null: no limit.</param>
internal sealed record Dispatch(Change Change, Fence? Fence = null) : IForwardable;

/// <summary>
/// Asks whether a forwarded change (a dispatch) was applied. The lookup runs under a higher ballot than the dispatch's
/// fence allows. That closes the fence: the dispatch cannot be applied afterward (rule R69).
/// </summary>
internal sealed record OutcomeLookup(OperationId Id, uint Fingerprint, Fence Fence) : KeyCommand, IForwardable;
