using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>The part of a node's status by which a client chooses among its servers.</summary>
/// <param name="Node">The node that sent the status.</param>
internal sealed record StatusDigest(string? Node, bool IsReady, IReadOnlyList<SlowNode> SlowNodes)
{
    public static StatusDigest Of(ClusterStatus status) => new(
        status.Node, status.Ready,
        [.. from row in status.Nodes where row.Slow is not null select new SlowNode(row.Node, row.Http, row.Slow!)]);

    /// <summary>Reads a status without the serializer, whose start would delay every command of kv.</summary>
    /// <param name="body">An answer that <see cref="AnswerOrigin"/> has recognized as a status.</param>
    public static StatusDigest Parse(ReadOnlyMemory<byte> body)
    {
        using var document = JsonDocument.Parse(body, ValueJson.Deep);
        var status = document.RootElement;
        List<SlowNode> slowNodes = [];
        foreach (var row in status.GetProperty("nodes").EnumerateArray())
            if (row.ValueKind == JsonValueKind.Object && ValueJson.Text(row, "slow") is { } reason)
                slowNodes.Add(new(ValueJson.Text(row, "node") ?? "", ValueJson.Text(row, "http"), reason));
        var isReady = status.TryGetProperty("ready", out var ready) && ready.ValueKind == JsonValueKind.True;
        return new(ValueJson.Text(status, "node"), isReady, slowNodes);
    }
}

/// <summary>A node that the cluster has found to be much slower than the others.</summary>
/// <param name="Http">The host and port that the node calls its own.</param>
internal sealed record SlowNode(string Node, string? Http, string Reason)
{
    public bool IsAt(Server server) => server.Name == Node || server.Name == Http;
}
