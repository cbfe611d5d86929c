using System.Text;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.TestingHost;

/// <summary>
/// A node of an <see cref="OrleansKvTestCluster"/>. Each fault or repair returns when the nodes have noticed it.
/// </summary>
public sealed class OrleansKvTestNode
{
    private readonly NodeGroup _group;
    private readonly TestNode _node;

    internal OrleansKvTestNode(NodeGroup group, TestNode node) => (_group, _node) = (group, node);

    /// <summary>The node's name: "A", "B" or "C".</summary>
    public string Name => $"{_node.Id}";

    /// <summary>The address of the node's HTTP API, which stays the same across restarts.</summary>
    public Uri Url => new($"http://{_node.Address.Http}");

    /// <summary>Whether the node is running. False after a kill or a stop, until the restart.</summary>
    public bool IsRunning => _node.HasReplica;

    /// <summary>Kills the node abruptly: calls in flight lose their connections. Its folder is kept.</summary>
    public Task KillAsync() => _group.EndAsync(_node, isOrderly: false);

    /// <summary>Stops the node gracefully: first the others take over its keys. Its folder is kept.</summary>
    public Task StopAsync() => _group.EndAsync(_node, isOrderly: true);

    /// <summary>
    /// Starts the node on its folder, after stopping it if it is running. It then catches up in the background:
    /// <see cref="OrleansKvTestCluster.WaitUntilReplicasAgreeAsync"/> waits for that.
    /// </summary>
    public Task RestartAsync() => _group.RestartAsync(_node);

    /// <summary>
    /// Cuts the replica off from the other two, also across restarts. Clients still reach the node, which has no
    /// majority, and its silo stays in the membership.
    /// </summary>
    public Task CutOffAsync() => _group.SetCutOffAsync(_node, true);

    /// <summary>Connects a node that was cut off. It then catches up in the background.</summary>
    public Task HealAsync() => _group.SetCutOffAsync(_node, false);

    /// <summary>Reads a value as text from this node's own replica, which may be behind the others.</summary>
    /// <returns>Null if the replica has no such key.</returns>
    /// <exception cref="InvalidOperationException">The node is not running.</exception>
    public async Task<string?> GetLocalStringAsync(string key) =>
        await ReadLocalAsync(Key.Existing(key)).ConfigureAwait(false);

    /// <inheritdoc cref="GetLocalStringAsync(string)"/>
    /// <param name="application">The Application option of the client that wrote the key.</param>
    public async Task<string?> GetLocalStringAsync(string key, string application) =>
        await ReadLocalAsync(KeyOf(key, application)).ConfigureAwait(false);

    /// <inheritdoc/>
    public override string ToString() => Name;

    /// <summary>The name under which the nodes store a key of an application.</summary>
    internal static Key KeyOf(string key, string application)
    {
        ArgumentNullException.ThrowIfNull(application);
        if (!Applications.IsName(application)) throw new ArgumentException(Applications.NameRule, nameof(application));
        return Applications.Stored(application, Key.From(key, nameof(key)));
    }

    private async Task<string?> ReadLocalAsync(Key key)
    {
        var read = await _node.Host.Store.GetAsync(key, Consistency.Local, CancellationToken.None)
            .ConfigureAwait(false);
        return read.OrThrow() is { } found ? Encoding.UTF8.GetString(found.Value.Bytes.Span) : null;
    }
}
