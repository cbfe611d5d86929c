using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Lists or deletes a folder page by page with GET /_/folder or POST /_/delete, for the client and kv.
/// </summary>
internal sealed class HttpFolders(Func<KvRequest, CancellationToken, Task<RetryResult<KvReply>>> send) : FolderPages
{
    public override async Task<(IReadOnlyList<FolderEntry> Entries, string? Cursor)> ReadAsync(
        FolderQuery query, string? cursor, int limit, CancellationToken cancellation)
    {
        var target = $"/_/folder?cursor={cursor}&limit={limit}&sizes={query.Sizes}" + And("prefix", query.Prefix)
            + And("separator", $"{query.Separator}") + And("contains", query.Contains);
        var ended = await send(new(HttpMethod.Get, target), cancellation).ConfigureAwait(false);
        using var page = JsonDocument.Parse(ReplyMap.Body(ended));
        var entries = page.RootElement.GetProperty("entries"u8).EnumerateArray();
        return ([.. entries.Select(FolderEntry.Read)], ValueJson.Text(page.RootElement, "cursor"));
    }

    public override async Task<(int Deleted, string? Cursor, WriteResult? Failure)> DeleteAsync(
        KeyRange range, string? cursor, CancellationToken cancellation)
    {
        var keys = And("prefix", range.Prefix) + And("from", range.From) + And("to", range.To);
        var request = KvRequest.Command(HttpMethod.Post, $"/_/delete?cursor={cursor}{keys}");
        var ended = await send(request, cancellation).ConfigureAwait(false);
        if (ended is not RetryResult<KvReply>.Answered({ Succeeded: true } reply, _))
            return (0, cursor, ReplyMap.Write(ended, OperationTable.Delete));
        using var step = JsonDocument.Parse(reply.Body);
        return (step.RootElement.GetProperty("deleted"u8).GetInt32(), ValueJson.Text(step.RootElement, "cursor"), null);
    }

    protected override async Task<WriteResult[]> SendDeletesAsync(string[] keys, CancellationToken cancellation)
    {
        var deletes = Array.ConvertAll(keys, key => new BatchOperation.Delete(key).Prepare());
        var sender = new BatchSender(request => send(request, cancellation));
        return FolderCalls.ResultsOf(await sender.ResultsAsync(deletes).ConfigureAwait(false));
    }

    private static string And(string name, string? value) =>
        string.IsNullOrEmpty(value) ? "" : $"&{name}={Uri.EscapeDataString(value)}";
}
