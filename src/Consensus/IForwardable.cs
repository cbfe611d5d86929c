namespace OrleansKv.Consensus;

/// <summary>A request about a client's change that a node may send to the owner of the key.</summary>
public interface IForwardable
{
    Fence? Fence { get; }
}

/// <summary>A change on its way to the owner of its key.</summary>
/// <param name="Fence">Lets the sender revoke the change if no response comes (rule R68); null: no limit.</param>
public sealed record Dispatch(Change Change, Fence? Fence = null) : IForwardable;

/// <summary>
/// Asks whether a dispatch was applied. The lookup runs under a ballot above the dispatch's fence, which closes the
/// fence: the dispatch cannot be applied afterward (rule R69).
/// </summary>
public sealed record OutcomeLookup(OperationId Id, uint Fingerprint, Fence Fence) : KeyCommand, IForwardable;
