using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// A peer's report that this disk is outdated, kept on disk until a majority refutes it (rule R187). The peer's folder
/// may be emptied next, and then nothing else would stop this disk from replacing it, and losing its writes.
/// </summary>
internal sealed class StandingObjection(Replica replica)
{
    private volatile string? _text = replica.Store.Objection;

    /// <summary>The objection, as a clause that begins with the peer's name; null if there is none.</summary>
    public string? Text
    {
        get => _text;
        set => _text = value;
    }

    /// <summary>What the objection means for the operator; null if there is none.</summary>
    public string? Advice => _text is { } text
        ? $"the data folder of {replica.Node} may be outdated, because {text}. Replacing the other node's disk could"
            + " lose writes. Start each node on its own newest data folder. If no newer folder is left, build a new"
            + " cluster from this one with 'kv recover'"
        : null;

    /// <summary>
    /// Stores <see cref="Text"/> if it has changed, unless an older release may still need the disk (rule R146). After
    /// a failure, the next call tries again.
    /// </summary>
    public async Task StoreAsync()
    {
        if (_text == replica.Store.Objection || replica.Store.Level < FeatureLevel.Oldest) return;
        try
        {
            await replica.AmendAsync(batch => batch.Objection = _text ?? "");
        }
        catch (IOException)
        {
            // The queue is full. Or the store has failed, and the node ends.
        }
    }
}
