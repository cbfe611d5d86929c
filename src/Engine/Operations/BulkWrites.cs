using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>
/// The first pass over a large batch of plain writes: sends many changes at a time to the owners of their keys, which
/// commit them in shared rounds (rule R210). The caller then runs whatever is left one by one, so every change gets the
/// result that it would get alone.
/// </summary>
internal static class BulkWrites
{
    /// <summary>Applies the changes that need no more than one accept.</summary>
    /// <param name="operations">The operations, with validated changes that have ids; null leaves one out.</param>
    /// <param name="concurrent">The most changes at a time.</param>
    /// <param name="within">The time after which no more changes are sent.</param>
    /// <returns>The outcomes, in the order of the operations; null for one that has not taken effect.</returns>
    public static async Task<Outcome?[]> RunAsync(
        StoreEngine engine, Caller caller, IReadOnlyList<KeyOperation> operations, int concurrent, TimeSpan within,
        CancellationToken cancellation)
    {
        var outcomes = new Outcome?[operations.Count];
        var start = engine.Time.GetTimestamp();
        foreach (var part in PartsOf(operations, concurrent))
        {
            if (engine.Admission.IsStopping || engine.Time.GetElapsedTime(start) >= within) break;
            var results = await engine.ChangeManyAsync(
                caller, part.ConvertAll(i => (operations[i].Key, operations[i].Change!)), cancellation);
            foreach (var (i, result) in part.Zip(results)) outcomes[i] = result;
        }
        return outcomes;
    }

    /// <summary>
    /// Selects the indexes of the changes for each call. Only a key's first operation qualifies, because the later ones
    /// must follow it. Retries and receipts need more than one round.
    /// </summary>
    private static IEnumerable<List<int>> PartsOf(IReadOnlyList<KeyOperation> operations, int concurrent)
    {
        var seen = new HashSet<Key>(operations.Count);
        var part = new List<int>();
        var partBytes = 0;
        foreach (var (i, (key, change)) in operations.Index())
        {
            if (!seen.Add(key) || change is not { RepeatAge.Ticks: 0, KeepsReceipt: false }) continue;
            var bytes = (3 * key.Text.Length) + (change.Value?.Bytes.Length ?? 0) + change.Options.SavedHistory.Length;
            if (bytes > BulkRound.MaxEntryBytes) continue;
            part.Add(i);
            partBytes += bytes;
            if (part.Count < concurrent && partBytes < BulkRound.MaxBytes / 2) continue;
            yield return part;
            part = [];
            partBytes = 0;
        }
        if (part.Count > 0) yield return part;
    }
}
