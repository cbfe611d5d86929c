using System.Runtime.CompilerServices;
using OrleansKv.Backups;

namespace OrleansKv.Cli.Http;

/// <summary>The requests and answers of GET /_/backup, whose pages are binary records.</summary>
internal static class BackupPages
{
    /// <summary>
    /// Lists the keys with a prefix, with their values and without histories. The entries are those of GET /_/keys,
    /// but neither side spends time on JSON. The nodes read the next page while the caller works on this one.
    /// </summary>
    /// <exception cref="CliException">A page could not be read.</exception>
    public static async IAsyncEnumerable<BackupRecords> ListAsync(
        StoreClient client, ServerChoice servers, string prefix, bool isSnapshot,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var target = $"/_/backup?prefix={Uri.EscapeDataString(prefix)}&limit={Limits.PageKeys}"
            + (isSnapshot ? "&consistency=snapshot" : "");
        var next = client.SendAndCheckAsync(servers, Request(target), cancellation);
        while (next is not null)
        {
            var (entries, end) = PageOf(await next);
            next = end is BackupItem.More more
                ? client.SendAndCheckAsync(servers, Request($"{target}&cursor={more.Cursor}"), cancellation)
                : null;
            yield return entries;
        }
    }

    public static KvRequest Request(string target) => new(HttpMethod.Get, target) { IsAnswer = BackupCodec.IsPage };

    /// <summary>Decodes all records of a page.</summary>
    /// <exception cref="CliException">The page is damaged.</exception>
    public static List<BackupItem> ItemsOf(KvReply reply) => Read(reply, body => BackupCodec.ReadAll(body.Span));

    /// <summary>Verifies the checksums of a page, and decodes only its last record.</summary>
    /// <exception cref="CliException">The page is damaged.</exception>
    public static (BackupRecords Entries, BackupItem End) PageOf(KvReply reply) => Read(reply, BackupRecords.OfPage);

    private static T Read<T>(KvReply reply, Func<ReadOnlyMemory<byte>, T> read)
    {
        try
        {
            return read(reply.Body);
        }
        catch (FormatException e)
        {
            throw new CliException(ExitCode.Internal, $"{reply.Server.Name} sent a damaged answer: {e.Message}.");
        }
    }
}
