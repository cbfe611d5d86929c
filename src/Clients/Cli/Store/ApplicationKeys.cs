using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>Lists the applications of a cluster, which are its named, separate sets of keys.</summary>
internal sealed class ApplicationKeys(StoreClient client, ServerChoice servers)
{
    /// <summary>Returns the names of the applications that have keys.</summary>
    /// <param name="withHistories">Also those that have only the histories of deleted keys.</param>
    public async Task<IReadOnlyList<string>> NamesAsync(CancellationToken cancellation, bool withHistories = false)
    {
        var reply = await client.SendAndCheckAsync(servers, new(HttpMethod.Get, "/_/apps"), cancellation);
        using var answer = JsonDocument.Parse(reply.Body);
        var others = withHistories ? HistoryJson.ReadNames(answer.RootElement, "onlyHistories") : [];
        var names = HistoryJson.ReadNames(answer.RootElement, "applications").Concat(others);
        return [.. names.OrderBy(Applications.PrefixOf, KeyOrder.Instance)];
    }

    /// <summary>
    /// Builds the message that the client's application has no keys. It lists the existing applications, in case the
    /// name was mistyped.
    /// </summary>
    public async Task<string> HasNoKeysAsync(CancellationToken cancellation)
    {
        var said = $"The application {client.Access.Application} has no keys: check its name.";
        using var whole = client.For(null);
        try
        {
            var names = await new ApplicationKeys(whole, servers).NamesAsync(cancellation);
            return names.Count == 0 ? said : $"{said} The cluster has: {string.Join(", ", names)}.";
        }
        catch (CliException)
        {
            return said; // the token may be limited to the application
        }
    }
}
