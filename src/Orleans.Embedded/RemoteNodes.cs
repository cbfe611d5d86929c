using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Consensus;

namespace OrleansKv.Embedded;

/// <summary>The nodes as a silo sees them that uses their HTTP ports.</summary>
internal sealed class RemoteNodes(OrleansKvEmbeddedOptions given, TimeProvider time)
{
    /// <summary>How long a token may be refused: the nodes of a new cluster store theirs within seconds.</summary>
    private static readonly TimeSpan TokenTime = TimeSpan.FromSeconds(10);

    /// <summary>A node that is down must not delay the answers of the others.</summary>
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);

    private long? _refusedSince;

    /// <summary>
    /// Asks every node, because each learns of a new cluster's token at its own time. A refusal that lasts is left to
    /// the providers, which fail the start with it.
    /// </summary>
    /// <returns>What is missing; null: nothing.</returns>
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
            return (!status.Ready ? status.Problem ?? $"{status.Node} is not ready"
                : status.FeatureLevel == FeatureLevel.First ? "a new cluster needs all nodes" // up to 0.6
                : null, false);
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
