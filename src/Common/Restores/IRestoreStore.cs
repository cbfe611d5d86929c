namespace OrleansKv;

/// <summary>Reads and changes the cluster's <see cref="RestoreState"/>. The node's replica implements it.</summary>
internal interface IRestoreStore
{
    /// <summary>The cluster's id; null until this node knows a cluster.</summary>
    Guid? ClusterId { get; }

    /// <summary>The newest state that this node has, without asking others. It may be outdated.</summary>
    RestoreState Known { get; }

    /// <summary>Reads the state, including every edit that was acknowledged before this call.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    ValueTask<RestoreState?> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Changes the state.</summary>
    /// <param name="edit">Computes the new state. It is called again if another edit comes first.</param>
    /// <returns>Committed once every write that begins afterward, at any node, follows the new state.</returns>
    Task<Outcome> EditAsync(Func<RestoreState, RestoreState> edit, CancellationToken cancellationToken);
}
