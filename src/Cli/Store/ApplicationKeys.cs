using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>What concerns applications as a whole: which ones exist, and deleting one.</summary>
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

    /// <summary>Deletes the keys of the client's application page by page; it can be repeated.</summary>
    public async Task DeleteAllAsync(CommandContext context, CancellationToken cancellation)
    {
        var deleted = 0L;
        await foreach (var listed in client.PagesAsync(servers, new("", null, Limits.PageKeys), false, cancellation))
        {
            var page = KeyListing.EntriesOf(listed).ToList();
            if (page.Count == 0) continue;
            var request = BatchRequest.Request(
                [.. page.Select(entry => new BatchOperation.Delete(KeyListing.Entry(entry).Key).Prepare())]);
            var reply = await client.SendAndCheckAsync(servers, request, cancellation);
            using var answer = BatchResults.Parse(reply.Body);
            foreach (var result in BatchResults.ResultsIn(answer))
            {
                var status = result.GetProperty("status").GetInt32();
                if (status < 300) deleted++;
                else if (status != 404) throw Failed(status, ValueJson.Text(result, "detail"));
            }
        }
        context.Out.WriteLine(
            context.Json ? $"{{\"cleared\":true,\"deleted\":{deleted}}}" : $"deleted {Print.Count(deleted, "key")}");
    }

    private static CliException Failed(int status, string? detail) => new(
        status is >= 500 or 429 ? ExitCode.Unavailable : StoreClient.ExitCodeOf(status, null),
        $"Not all keys were deleted: {detail} Run the command again.");
}
