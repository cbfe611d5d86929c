using System.Text.Json;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// Prepares a cluster for a restore: checks that it is empty, and raises its future revisions above the saved ones.
/// </summary>
internal sealed class RestoreTarget(Terminal terminal, StoreClient client, ServerChoice servers)
{
    private readonly HashSet<string> _unreached = [];

    public Task<ClusterIdentity> IdentifyAsync(CancellationToken cancellation) =>
        ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);

    /// <exception cref="CliException">The cluster has keys.</exception>
    public async Task RefuseKeysAsync(CancellationToken cancellation)
    {
        if (await FirstKeyAsync(cancellation) is { } first)
            throw new CliException(
                ExitCode.ConditionFailed,
                $"A backup can be restored only into an empty cluster, and this one has keys, such as '{first}'. "
                + "To bring back some keys, add --key KEY or --prefix PREFIX. To go back to the whole backup, start a "
                + "new cluster, or first delete every key with 'kv clear'.");
    }

    /// <summary>
    /// Raises the lower bound for future revisions (the revision floor). This deletes nothing, so clients may keep
    /// writing.
    /// </summary>
    /// <param name="application">The application to raise it for; null for the keys outside applications.</param>
    /// <param name="prefix">The keys that will be restored. Nodes of 0.5 ignore it, and go through all keys.</param>
    /// <returns>Why the floor cannot be raised; null if it was.</returns>
    public async Task<string?> RaiseFloorAsync(
        long revision, string? application, string prefix, CancellationToken cancellation)
    {
        for (var (cursor, older) = ("", 0); older < servers.Servers.Count;)
        {
            var path = $"/_/floor?revision={revision}&cursor={Uri.EscapeDataString(cursor)}"
                + (prefix == "" ? "" : $"&prefix={Uri.EscapeDataString(prefix)}");
            var reply = await client.SendAsync(
                servers.StartingAt(servers.Servers[older]),
                new(HttpMethod.Post, path) { Application = application, RepeatedAs = Repetition.Read }, cancellation);
            if (reply.Status == 403 && application is not null) return ProblemText.Describe(reply).TrimEnd('.');
            if (reply.Status is 404 or 405)
            {
                older++;
                continue;
            }
            if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
            using var answer = JsonDocument.Parse(reply.Body);
            if (answer.RootElement.TryGetProperty("unreached", out var nodes))
                foreach (var node in nodes.EnumerateArray())
                    WarnOf(node.GetString()!);
            if (answer.RootElement.GetProperty("cursor").GetString() is not { } next) return null;
            cursor = next;
        }
        return "nodes before 0.5 can do that only by a clear";
    }

    public async Task<string?> FirstKeyAsync(CancellationToken cancellation)
    {
        await foreach (var page in client.PagesAsync(servers, new("", null, 1), values: false, cancellation))
            if (KeyListing.EntriesOf(page).ToArray() is [var first, ..])
                return first.GetProperty("key").GetString();
        return null;
    }

    private void WarnOf(string node)
    {
        if (_unreached.Add(node))
            terminal.Error.WriteLine(
                $"The revision floor did not reach node {node}. If that node is paused or cut off, restart it before "
                + "it returns: otherwise its first new keys may get revisions from before the backup.");
    }
}
