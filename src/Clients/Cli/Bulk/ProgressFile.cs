using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <summary>The file that records how far an import has come. The import works without it.</summary>
internal static class ProgressFile
{
    /// <summary>Replaces the file as a whole, so that an interruption leaves the old one or the new one.</summary>
    public static void Write(string path, byte[] content)
    {
        var whole = path + ".new";
        File.WriteAllBytes(whole, content);
#pragma warning disable RS0030 // the import works without it
        File.Move(whole, path, overwrite: true);
#pragma warning restore RS0030
    }

    /// <summary>Deletes the progress file after a completed run, so that a later run does not resume from it.</summary>
    public static void Delete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It cannot be written either, so it was never there or names an older state of the file.
        }
    }
}

/// <summary>
/// Identifies the cluster that an import or restore writes to. An interrupted run resumes only in the same cluster and
/// application, and only if the cluster has not been cleared since.
/// </summary>
/// <param name="ClearEpoch">The highest clear counter that any of the servers reports.</param>
internal sealed record ClusterIdentity(string Id, long ClearEpoch)
{
    /// <summary>Whether this is the given cluster, or one of its applications.</summary>
    public bool IsOf(Guid cluster) => Id.Split('/')[0] == $"{cluster:N}";

    /// <exception cref="CliException">No server answered in time.</exception>
    public static async Task<ClusterIdentity> AskAsync(
        StoreClient client, ServerChoice servers, TimeProvider time, CancellationToken cancellation)
    {
        // Unlike the status queries below, this request retries, and fails with the usual message if no server answers.
        await client.SendAndCheckAsync(servers, new(HttpMethod.Get, "/_/cluster"), cancellation);
        using var nodes = new NodeClient(time, client.Access);
        var answers = await Task.WhenAll(servers.Servers.Select(server => nodes.StatusAsync(server, cancellation)));
        var statuses = answers.OfType<ClusterStatus>().Where(status => status.ClusterId is not null).ToList();
        var within = client.Access.Application is { } name ? $"/{name}" : "";
        return statuses.Count > 0
            ? new(statuses[0].ClusterId + within, statuses.Max(status => status.ClearEpoch))
            : throw new CliException(
                ExitCode.Unavailable, "No server has joined a cluster yet: wait until one is ready.");
    }
}
