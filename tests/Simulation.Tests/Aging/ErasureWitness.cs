using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Aging;

/// <summary>
/// Checks at every stored row that erasing forgets nothing that is still needed (rules R28 and R147).
/// </summary>
/// <param name="grace">Milliseconds for which retries rely on a tombstone.</param>
internal sealed class ErasureWitness(SimulatedWorld world, long grace)
{
    /// <summary>When any replica first stored each entry.</summary>
    private readonly Dictionary<(Key, Ballot), long> _storedAt = [];

    /// <summary>The ballot that each disk has accepted last, even if it has erased the row since.</summary>
    private readonly Dictionary<(Guid Disk, Key, long Epoch), Ballot> _accepted = [];

    /// <param name="epoch">The clear epoch of the replica after the commit.</param>
    /// <exception cref="Violation">The change of the row breaks a rule.</exception>
    public void Stored(NodeId node, Guid disk, Key key, long epoch, Register? before, Register? after)
    {
        if (after?.Accepted == before?.Accepted) return;
        if (after is { Entry: { } stored })
        {
            var earlier = _accepted.GetValueOrDefault((disk, key, stored.Epoch));
            if (after.Accepted < earlier)
                InnerChecks.Fail(key, $"{node} stores {after.Accepted}, although it has held {earlier}");
            _accepted[(disk, key, stored.Epoch)] = after.Accepted;
            _storedAt.TryAdd((key, after.Accepted), world.Now);
        }
        else if (before?.Entry?.Epoch == ClearEpochs.Of(key, epoch))
        {
            var age = world.Now - _storedAt.GetValueOrDefault((key, before.Accepted));
            if (age < grace) InnerChecks.Fail(key, $"{node} erases a tombstone after {age} of {grace} ms");
        }
    }
}
