using System.Text.Json;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>'verify': has one node compare all replicas, and waits for the result.</summary>
internal sealed class ReplicaVerification(Terminal terminal, Connection connection, bool json) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How long to wait without an answer from the node that runs the comparison.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private readonly NodeClient _nodes = new(terminal.Time, connection.Client.Access);

    public async Task<int> RunAsync(int rate, CancellationToken cancellation)
    {
        var ready = new KvRequest(HttpMethod.Get, "/_/health/ready");
        var server = (await connection.Client.SendAndCheckAsync(connection.Servers, ready, cancellation)).Server;
        var start = new KvRequest(HttpMethod.Post, $"/_/verify?rate={rate}");
        await connection.Client.SendAndCheckAsync(new([server], Failover: false), start, cancellation);
        var result = await WaitAsync(server, cancellation);
        if (json) ShowJson(result);
        else Show(result);
        if (result.Different > result.Repaired) return ExitCode.Different;
        return result.Problem is null ? ExitCode.Ok : ExitCode.NotReady;
    }

    public void Dispose() => _nodes.Dispose();

    private async Task<VerificationStatus> WaitAsync(Server server, CancellationToken cancellation)
    {
        VerificationStatus? seen = null;
        var total = (await _nodes.StatusAsync(server, cancellation))?.Nodes.Max(node => node.Keys) ?? 0;
        await using var progress = new BulkProgress(terminal, "verify", total);
        progress.Every(null, () => (seen?.Keys ?? 0, (long)((seen?.Progress ?? 0) * total)));
        for (var heard = terminal.Time.GetTimestamp(); ;)
        {
            if (await _nodes.StatusAsync(server, cancellation) is { } now)
            {
                heard = terminal.Time.GetTimestamp();
                seen = now.Verification ?? throw Restarted(server);
                if (seen.Ended is not null) return seen;
            }
            if (terminal.Time.GetElapsedTime(heard) > Silence)
                throw new CliException(ExitCode.Unavailable, $"{server.Name} no longer answers: run this again.");
            await Task.Delay(PollInterval, terminal.Time, cancellation);
        }
    }

    private static CliException Restarted(Server server) =>
        new(ExitCode.Unavailable, $"{server.Name} was restarted before it had compared all keys: run this again.");

    private void ShowJson(VerificationStatus result) => terminal.Out.WriteLine(
        JsonSerializer.Serialize(result, StatusJson.Default.VerificationStatus));

    private static string Name(string key) => $"'{Print.Visible(key)}'";

    private void Show(VerificationStatus result)
    {
        foreach (var found in result.Found)
            terminal.Out.WriteLine(found.Nodes.Count == 0
                ? $"{Name(found.Key)} differs, and no majority holds the same entry. Read the key, decide which value "
                    + "is right, and write it again."
                : $"{Name(found.Key)} had a wrong entry on {string.Join(" and ", found.Nodes)}.");
        var time = (result.Ended - result.Began)!.Value.TotalSeconds;
        var differences = result.Different == 0
            ? "no differences"
            : $"{result.Different:N0} differed, {result.Repaired:N0} repaired";
        terminal.Out.WriteLine(
            $"{Print.Count(result.Keys, "key")} compared on all replicas in {time:0.0} s: {differences}.");
        if (result.Different > 0)
            terminal.Out.WriteLine("Check the memory and disks of the nodes that had a wrong entry.");
        if (result.Problem is { } problem)
            terminal.Out.WriteLine($"The comparison is not complete: {problem}.");
    }
}
