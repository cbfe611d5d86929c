using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Stores lines of an import, except those that an interrupted run has stored already, and those that would replace an
/// entry of a sequence.
/// </summary>
/// <param name="resumed">The number of lines that an interrupted run has completed.</param>
/// <param name="ended">Called once for each line, with its outcome.</param>
internal sealed class ImportWorker(
    StoreClient client, ServerChoice servers, LinePuts puts, long resumed, Action<ImportLine, LineEnd> ended)
{
    /// <summary>A dummy value for a comparison that only tests whether a sequence's counter (head) exists.</summary>
    private static readonly Value AnyHead = new("0"u8.ToArray(), Value.Json);

    private readonly StoredValues _stored = new(client, servers);
    private readonly UnchangedLines _unchanged = new(client, servers);

    /// <param name="lines">Lines whose keys all differ.</param>
    /// <exception cref="CliException">No server answered, or their disks are full: no line is at fault.</exception>
    public async Task StoreAsync(IReadOnlyList<ImportLine> lines, CancellationToken cancellation)
    {
        var unchanged = await _unchanged.FindAsync(lines, cancellation);
        foreach (var line in unchanged) ended(line, LineEnd.Present);
        if (unchanged.Length > 0) lines = [.. lines.ExceptBy(unchanged.Select(line => line.Key), line => line.Key)];
        var earlier = await DropStoredAsync([.. lines.Where(line => line.Number <= resumed)], cancellation);
        var occupied = new List<ImportLine>();
        await PutAsync([.. earlier, .. lines.Where(line => line.Number > resumed)], occupied, cancellation);
        occupied = await DropStoredAsync(occupied, cancellation);
        // A key that ends in 20 digits belongs to a sequence only if that sequence's counter (its head) exists.
        string[] heads = [.. occupied.Select(HeadOf).Distinct().Where(head => Key.TryCreate(head, out _, out _))];
        var found = await _stored.CompareAsync([.. heads.Select(head => (head, AnyHead))], cancellation);
        var sequences = heads.Where((_, i) => found[i] != Stored.Nothing).ToHashSet();
        foreach (var line in occupied.Where(line => sequences.Contains(HeadOf(line)))) ended(line, LineEnd.Occupied);
        await PutAsync([.. occupied.Where(line => !sequences.Contains(HeadOf(line)))], null, cancellation);
    }

    private static string HeadOf(ImportLine line) => SequenceKeys.HeadOf(SequenceKeys.PrefixOfEntry(line.Key)!);

    private async Task<List<ImportLine>> DropStoredAsync(List<ImportLine> lines, CancellationToken cancellation)
    {
        var found = await _stored.CompareAsync([.. lines.Select(line => (line.Key, line.Entry.Value))], cancellation);
        foreach (var line in lines.Where((_, i) => found[i] == Stored.Same)) ended(line, LineEnd.Present);
        return [.. lines.Where((_, i) => found[i] != Stored.Same)];
    }

    /// <param name="occupied">
    /// Collects the lines that were not written because their keys exist and look like sequence entries. If null, such
    /// keys are overwritten.
    /// </param>
    private Task PutAsync(List<ImportLine> lines, List<ImportLine>? occupied, CancellationToken cancellation)
    {
        if (lines.Count == 0) return Task.CompletedTask;
        var byNumber = lines.ToDictionary(line => line.Number);
        return puts.PutAsync(
            [.. lines.Select(line =>
                IsGuarded(line) ? line with { Entry = line.Entry with { Condition = Condition.Absent } } : line)],
            servers,
            (number, end) =>
            {
                if (end == LineEnd.Kept && IsGuarded(byNumber[number])) occupied!.Add(byNumber[number]);
                else ended(byNumber[number], end);
            },
            cancellation);

        bool IsGuarded(ImportLine line) => occupied is not null && line.Entry.Condition == Condition.Always
            && !line.IsHead && SequenceKeys.PrefixOfEntry(line.Key) is { Length: > 0 };
    }
}
