using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Stores lines of an import, except those that an interrupted run has stored already, and those that would replace an
/// entry of a sequence.
/// </summary>
/// <param name="resumed">The lines that an interrupted run has completed.</param>
/// <param name="ended">Gets each line once.</param>
internal sealed class ImportWorker(
    StoreClient client, ServerChoice servers, LinePuts puts, long resumed, Action<ImportLine, LineEnd> ended)
{
    /// <summary>A value that is only compared, to learn whether a head exists.</summary>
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
        // Without a head, the key only looks like an entry, as a number with 20 digits does.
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

    /// <param name="occupied">Gets the lines whose keys exist and end with a position. Null: they are replaced.</param>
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
