using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Embedded;

/// <summary>
/// Checks over HTTP whether the store is ready, for a starting silo that does not use a local replica.
/// </summary>
internal sealed class RemoteNodes(OrleansKvEmbeddedOptions given, TimeProvider time)
{
    /// <summary>How long a token may be refused: the nodes of a new cluster store theirs within seconds.</summary>
    private static readonly TimeSpan TokenTime = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of one status request, so that a node that is down does not hold up the check.</summary>
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);

    private long? _refusedSince;

    /// <summary>
    /// Checks whether the store is ready. Asks every node, because each learns a new cluster's token at a different
    /// time. If the token keeps being refused, the wait ends, and the providers fail the start with that error.
    /// </summary>
    /// <returns>The reason to keep waiting; null if there is none.</returns>
    public async Task<string?> AskAsync(CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(given.ToClient(null).Nodes.Select(node => AskAsync(node, cancellation)));
        _refusedSince = answers.Any(answer => answer.IsUnknownToken) ? _refusedSince ?? time.GetTimestamp() : null;
        if (_refusedSince is { } since)
            return time.GetElapsedTime(since) < TokenTime ? "the nodes do not know its Token" : null;
        return answers.Any(answer => answer.Missing is null)
            ? null
            : string.Join("; ", answers.Select(answer => answer.Missing));
    }

    private async Task<(string? Missing, bool IsUnknownToken)> AskAsync(string node, CancellationToken cancellation)
    {
        var options = given.ToClient(null);
        options.Nodes.Clear();
        options.Nodes.Add(node);
        options.LearnNodes = false;
        (options.Retry.Deadline, options.Retry.RefusedPatience) = (AskTimeout, TimeSpan.Zero);
        using var client = new HttpKeyValueClient(options);
        try
        {
            var status = await client.GetStatusAsync(cancellation);
            return (status.Ready ? null : status.Problem ?? $"{status.Node} is not ready", false);
        }
        catch (StoreUnavailableException e)
        {
            return (e.Message.TrimEnd('.'), false);
        }
        catch (KeyValueException e)
        {
            return (null, e is RequestRefusedException { Status: 401 } && given.HasToken);
        }
    }
}
