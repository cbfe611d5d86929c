using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>Which applications exist.</summary>
internal sealed class ApplicationKeys(StoreClient client, ServerChoice servers)
{
    /// <summary>The applications that have keys. A cluster with nodes that do not know any has none.</summary>
    public async Task<IReadOnlyList<string>> NamesAsync(CancellationToken cancellation)
    {
        var reply = await client.SendAsync(servers, new(HttpMethod.Get, "/_/apps"), cancellation);
        if (reply.Status == 404) return [];
        if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
        using var answer = JsonDocument.Parse(reply.Body);
        return [.. answer.RootElement.GetProperty("applications").EnumerateArray().Select(name => name.GetString()!)];
    }

    /// <summary>Says that the client's application has no keys, and which ones do: it may be a typing error.</summary>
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
