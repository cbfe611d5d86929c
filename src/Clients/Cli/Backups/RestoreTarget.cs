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
    public Task<ClusterIdentity> IdentifyAsync(CancellationToken cancellation) =>
        ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);

    /// <returns>Why a whole backup cannot be restored here; null if the cluster has no ordinary keys.</returns>
    public async Task<string?> WhyNotEmptyAsync(CancellationToken cancellation) =>
        await FirstKeyAsync(cancellation) is { } first
            ? $"A backup can be restored only into an empty cluster, and this one has keys, such as '{first}'. "
                + "To bring back some keys, add --key KEY or --prefix PREFIX. To go back to the whole backup, start a "
                + "new cluster, or first delete every key with 'kv clear'."
            : null;

    /// <summary>
    /// Raises the lower bound for future revisions (the revision floor). This deletes nothing, so clients may keep
    /// writing.
    /// </summary>
    /// <param name="application">The application to raise it for; null for the keys outside applications.</param>
    /// <param name="prefix">The keys that will be restored.</param>
    /// <returns>Why the floor cannot be raised; null if it was.</returns>
    public async Task<string?> RaiseFloorAsync(
        long revision, string? application, string prefix, CancellationToken cancellation)
    {
        var cursor = "";
        while (true)
        {
            var path = $"/_/floor?revision={revision}&cursor={Uri.EscapeDataString(cursor)}"
                + (prefix == "" ? "" : $"&prefix={Uri.EscapeDataString(prefix)}");
            var reply = await client.SendAsync(
                servers, new(HttpMethod.Post, path) { Application = application, RepeatedAs = Repetition.Read },
                cancellation);
            if (reply.Status == 403 && application is not null) return ProblemText.Describe(reply).TrimEnd('.');
            if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
            using var answer = JsonDocument.Parse(reply.Body);
            if (answer.RootElement.GetProperty("cursor").GetString() is not { } next) return null;
            cursor = next;
        }
    }

    /// <summary>Finds the first key that holds data. The membership of an application's silos does not count.</summary>
    public async Task<string?> FirstKeyAsync(CancellationToken cancellation)
    {
        await foreach (var page in client.PagesAsync(servers, new("", null, 1), values: false, cancellation))
            foreach (var key in KeyListing.EntriesOf(page).Select(entry => entry.GetProperty("key").GetString()!))
                if (client.Access.Application is not { } name
                    || !Applications.IsTransient(Applications.Stored(name, Key.From(key))))
                    return key;
        return null;
    }
}
