using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>Servers A, B, ... over one store, and a home whose cluster.json names them.</summary>
internal sealed class FakeCluster : IAsyncDisposable
{
    private readonly TempFolder _folder;

    private FakeCluster(TempFolder folder, FakeStore store, IReadOnlyList<FakeServer> servers) =>
        (_folder, Store, Servers) = (folder, store, servers);

    public string Folder => _folder.Path;

    public FakeStore Store { get; }

    public IReadOnlyList<FakeServer> Servers { get; }

    public FakeServer A => Servers[0];

    public FakeServer B => Servers[1];

    public static async Task<FakeCluster> StartAsync(int count = 1)
    {
        var store = new FakeStore();
        var servers = new List<FakeServer>();
        for (var i = 0; i < count; i++)
            servers.Add(await FakeServer.StartAsync(((char)('A' + i)).ToString(), store));
        var folder = new TempFolder();
        var nodes = new SortedDictionary<string, NodeAddress>(StringComparer.Ordinal);
        foreach (var server in servers)
            nodes.Add(server.Name, new(new Uri(server.Address).Authority, "", "", ""));
        new ClusterFile(nodes, null).Write(folder["cluster.json"]);
        return new(folder, store, servers);
    }

    public FakeTerminal Terminal(string input = "") =>
        new() { Input = input, Environment = { ["KV_HOME"] = Folder } };

    public string PathOf(string file) => _folder[file];

    /// <summary>Runs a command that is expected to end with 0.</summary>
    public async Task<FakeTerminal> RunAsync(params string[] arguments)
    {
        var terminal = Terminal();
        var code = await terminal.RunAsync(arguments);
        Assert.True(code == 0, $"exit {code}: {terminal.Error}{terminal.Out}");
        return terminal;
    }

    /// <summary>
    /// Interrupts an import into A that has saved some progress, and cannot end. What the store holds says nothing
    /// about that progress: the request with the first line may be the slowest.
    /// </summary>
    /// <param name="lastKey">The last of some thousand: no request has both it and one of the first.</param>
    public async Task InterruptImportAsync(string file, string lastKey)
    {
        A.Fault = async context =>
        {
            context.Request.EnableBuffering();
            using var body = new StreamReader(context.Request.Body, leaveOpen: true);
            var isLast = (context.Request.Path + " " + await body.ReadToEndAsync())
                .Contains(lastKey, StringComparison.Ordinal);
            context.Request.Body.Position = 0;
            if (isLast) await Retries.Busy(context);
            return isLast;
        };
        var terminal = Terminal();
        var import = terminal.RunAsync("import", file, "--timeout", "60");
        await Poll.UntilAsync(
            "the first ten lines are saved as done",
            () => import.IsCompleted || (File.Exists(Checkpoint.PathFor(file)) && SavedLines(file) >= 10));
        terminal.Interrupts.Raise();
        Assert.True(await import == 130, $"{terminal.Error}");
        A.Fault = _ => Task.FromResult(false);
    }

    public static long SavedLines(string file) => JsonDocument.Parse(File.ReadAllText(Checkpoint.PathFor(file)))
        .RootElement.GetProperty("done").GetProperty("lines").GetInt64();

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Servers) await server.DisposeAsync();
        _folder.Dispose();
    }
}
