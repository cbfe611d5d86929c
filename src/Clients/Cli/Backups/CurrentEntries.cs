using System.Runtime.CompilerServices;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// Reads the cluster's current entries for a set of keys, byte for byte. It uses range listings while few other keys
/// lie between the wanted ones, and single gets otherwise.
/// </summary>
internal sealed class CurrentEntries(StoreClient client, ServerChoice servers)
{
    /// <summary>The maximum number of concurrent gets, which bounds the memory for their values.</summary>
    private const int Together = 64;

    /// <summary>
    /// The number of listed keys per wanted key at which single gets take over. Listing this many keys costs the
    /// cluster less than one get.
    /// </summary>
    private const int ListedForOne = 4;

    /// <summary>
    /// The maximum length of a listing's path and query. A get of the longest key needs as much, so every node accepts
    /// it.
    /// </summary>
    private const int LongestTarget = 3 * Limits.KeyBytes;

    /// <returns>Each key once, in any order, with null if it is absent.</returns>
    public async IAsyncEnumerable<(string Key, BackupItem.Entry? Current)> ReadAsync(
        IEnumerable<string> keys, string prefix, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var left = new Queue<string>(keys.Distinct().Order(KeyOrder.Instance));
        for (var isDense = left.All(key => key.StartsWith(prefix, StringComparison.Ordinal));
            isDense && left.Count > Together;)
        {
            var (before, last) = (left.Count, left.Last());
            var target = $"/_/backup?from={Uri.EscapeDataString(left.Peek())}&to={Uri.EscapeDataString(last)}"
                + $"&prefix={Uri.EscapeDataString(prefix)}&limit={left.Count}";
            if (target.Length > LongestTarget) break;
            var reply = await client.SendAsync(servers, BackupPages.Request(target), cancellation);
            if (!reply.Succeeded) break; // the gets say why, if they fail too
            var items = BackupPages.ItemsOf(reply);
            var listed = items.OfType<BackupItem.Entry>().ToDictionary(entry => entry.Key.Text);
            var reached = items[^1] is BackupItem.End ? last : listed.Keys.Max(KeyOrder.Instance) ?? "";
            while (left.TryPeek(out var key)
                && (listed.ContainsKey(key) || KeyOrder.Instance.Compare(key, reached) < 0))
                yield return (left.Dequeue(), listed.GetValueOrDefault(key));
            isDense = ListedForOne * (before - left.Count) > listed.Count;
        }
        foreach (var some in left.Chunk(Together))
            foreach (var found in some.Zip(await Task.WhenAll(some.Select(key => GetAsync(key, cancellation)))))
                yield return found;
    }

    private async Task<BackupItem.Entry?> GetAsync(string name, CancellationToken cancellation)
    {
        var key = Key.From(name);
        var reply = await client.SendAsync(servers, KeyRequests.Get(key, raw: true), cancellation);
        if (reply.Status == 404) return null;
        if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
        return new(
            key, new(reply.Body, reply.ContentType ?? Value.Binary), reply.Revision!.Value,
            reply.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
    }
}
