using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Finds the lines of an import that would change nothing in a key with a history. Storing them again and again would
/// push its earlier values out.
/// </summary>
internal sealed class UnchangedLines(StoreClient client, ServerChoice servers)
{
    private PolicyTable? _policies;

    /// <exception cref="CliException">No server answered.</exception>
    public async Task<ImportLine[]> FindAsync(IReadOnlyList<ImportLine> lines, CancellationToken cancellation)
    {
        _policies ??= PolicyTable.Of(await new HistoryCalls(client, servers).PoliciesAsync(cancellation));
        var covered = lines.Where(line => line.Entry.Condition == Condition.Always
            && _policies.Covering(client.Access.Application, line.Key) is not null).ToArray();
        var isSame = await new StoredValues(client, servers)
            .HasExactlyAsync([.. covered.Select(line => line.Entry)], cancellation);
        return [.. covered.Where((_, i) => isSame[i])];
    }
}
