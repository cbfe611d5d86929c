using System.Diagnostics;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Processes;
using Xunit.Sdk;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>Three real nodes, and what their membership table says of them.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    private readonly LocalCluster _nodes;

    private ProcessCluster(MembershipOptions? membership)
    {
        _nodes = new(membership: membership switch
        {
            null => null,
            { Invariant: "quorum" } => "quorum",
            var m => new { invariant = m.Invariant, connectionString = m.ConnectionString },
        });
        Membership = membership ?? new("System.Data.SQLite", $"Data Source={_nodes.MembershipFile}");
    }

    public static IReadOnlyList<string> Names { get; } = ["A", "B", "C"];

    public MembershipOptions Membership { get; }

    public string MembershipFile => _nodes.MembershipFile;

    public LocalCluster Nodes => _nodes;

    public Node this[string node] => _nodes.Nodes.Single(n => n.Name == node);

    /// <param name="membership">By default SQLite in the cluster's folder.</param>
    public static async Task<ProcessCluster> StartAsync(MembershipOptions? membership = null)
    {
        var cluster = Start(membership);
        await cluster._nodes.JoinedAsync();
        return cluster;
    }

    /// <returns>Immediately, while the nodes start.</returns>
    public static ProcessCluster Start(MembershipOptions? membership)
    {
        var cluster = new ProcessCluster(membership);
        foreach (var node in cluster._nodes.Nodes) node.Start();
        return cluster;
    }

    /// <summary>Waits until the node is ready, and its silo active in the membership table.</summary>
    /// <param name="after">The generation of the silo's life before.</param>
    /// <returns>How long it took.</returns>
    public async Task<TimeSpan> JoinedAsync(string node, long after)
    {
        var took = await this[node].JoinedAsync();
        return took + await Poll.UntilAsync($"{node} has joined again", async () =>
            await LatestAsync(node) is { Status: MembershipRow.Active } row && row.Generation > after);
    }

    /// <returns>How long the silos of the other nodes took to continue without that of this node.</returns>
    public Task<TimeSpan> EvictedAsync(string node) => LocalCluster.SeeSilosAsync(2, _nodes.AllBut(this[node]));

    /// <summary>Waits until all nodes are ready and have silos, which see each other.</summary>
    /// <returns>How long it took.</returns>
    public async Task<TimeSpan> WholeAsync()
    {
        var watch = Stopwatch.StartNew();
        await _nodes.JoinedAsync();
        await LocalCluster.SeeSilosAsync(3, _nodes.Nodes);
        return watch.Elapsed;
    }

    public Task<MembershipRow?> LatestAsync(string node) => MembershipRows.LatestAsync(Membership, node);

    /// <summary>Stores a text. If that fails, so does the test, with the response and the nodes' logs.</summary>
    /// <returns>The status: 201 for a new key, and otherwise 200.</returns>
    public async Task<int> PutAsync(string node, string key, string text)
    {
        var answer = await this[node].Client.PutTextAsync(key, text);
        return answer.IsSuccess ? answer.Status : throw Failure($"PUT {key} at {node}", answer);
    }

    /// <summary>Reads a text. If that fails, so does the test, with the response and the nodes' logs.</summary>
    /// <returns>Null if the key is absent.</returns>
    public async Task<string?> GetAsync(string node, string key)
    {
        var answer = await this[node].Client.GetAsync($"{key}?raw");
        return answer.Status switch
        {
            200 => answer.Body,
            404 => null,
            _ => throw Failure($"GET {key} at {node}", answer),
        };
    }

    /// <returns>The exit code and the answer of the sample client.</returns>
    public async Task<(int Code, string Answer)> ClientAsync(params string[] arguments)
    {
        string[] where = Membership == MembershipOptions.Quorum
            ? ["gateways", string.Join(',', _nodes.Nodes.Select(node => node.Gateway))]
            : [Membership.Invariant, Membership.ConnectionString];
        var run = await ProgramRun.DotnetAsync(
            Repository.Sample("OrleansClient", "OrleansKv.OrleansClient.dll"), [.. where, .. arguments]);
        return (run.Code, $"{run.Output}\n{run.Error}".Trim());
    }

    public async ValueTask DisposeAsync()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        await _nodes.DisposeAsync();
    }

    private XunitException Failure(string request, Answer answer) =>
        new($"{request} failed with status {answer.Status}: {answer.Body}\n{_nodes.Log}");
}

/// <summary>One cluster for the tests that do not damage it; its membership is in a SQLite file.</summary>
public class SharedProcesses : IAsyncLifetime
{
    private ProcessCluster? _cluster;

    internal ProcessCluster Cluster => _cluster!;

    private protected virtual MembershipOptions? Membership => null;

    public async Task InitializeAsync() => _cluster = await ProcessCluster.StartAsync(Membership);

    public async Task DisposeAsync() => await _cluster!.DisposeAsync();
}

/// <summary>Shared node processes whose membership is in the store itself.</summary>
public sealed class QuorumProcesses : SharedProcesses
{
    private protected override MembershipOptions Membership => MembershipOptions.Quorum;
}

[CollectionDefinition(Name)]
public sealed class ProcessCollection : ICollectionFixture<SharedProcesses>
{
    public const string Name = "three processes";
}

[CollectionDefinition(Name)]
public sealed class QuorumProcessCollection : ICollectionFixture<QuorumProcesses>
{
    public const string Name = "three processes without a database";
}
