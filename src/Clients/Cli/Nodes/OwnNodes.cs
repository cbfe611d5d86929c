using OrleansKv.Cli.Certificates;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Nodes;

/// <summary>
/// Automates the manual steps of adding and removing nodes for a cluster that 'kv up' runs: it manages the cluster
/// file, certificates, data folders and processes.
/// </summary>
internal sealed class OwnNodes(Terminal terminal, LocalCluster cluster, bool json) : IDisposable
{
    private const int CertificateDays = 365;

    private readonly Dictionary<string, Started> _started = [];

    private Home Home => cluster.Home;

    /// <returns>
    /// Null unless the servers are nodes of the local cluster, on loopback addresses and started by kv.
    /// </returns>
    public static OwnNodes? Of(Terminal terminal, Connection connection, bool json)
    {
        if (connection.Home.Existing() is not { } file) return null;
        var addresses = file.Servers().Select(server => server.Address).ToArray();
        if (!addresses.All(address => new Uri(address).IsLoopback)
            || !connection.Servers.Servers.All(server => addresses.Contains(server.Address))) return null;
        var cluster = new LocalCluster(connection.Home, file, terminal.Time);
        if (cluster.Names.Any(node => cluster.Pid(node) is not null)) return new(terminal, cluster, json);
        cluster.Dispose();
        return null;
    }

    /// <summary>
    /// Adds the nodes to the cluster file and starts them, skipping steps that an earlier run has completed.
    /// </summary>
    /// <returns>The nodes that were started on an empty folder.</returns>
    public async Task<IReadOnlyList<string>> StartAsync(
        IReadOnlyList<string> nodes, ClusterWatch seen, CancellationToken cancellation)
    {
        if (nodes.Count == 0 || seen.Newest is not { Voters: not null } status) return [];
        using var held = Home.Lock();
        // A node that already waits keeps its disk: an earlier request with an unknown outcome may name that disk.
        bool IsWaiting(string node) => seen.Of(node) is { Removed: false } own && own.IsOutside();
        string[] outside = [.. nodes.Where(node => !status.HasMember(node) && !IsWaiting(node))];
        // Nodes without a majority may have missed the change that made this folder a voter's, or may still need a
        // removed node to learn of its removal.
        bool IsDismissed(string node) => seen.Of(node) is { Removed: true } own && seen.IsConfirmed(own);
        if (!seen.Answers.Any(answer => answer.Ready)
            && outside.FirstOrDefault(node => HasData(node) && !IsDismissed(node)) is { } unsure)
            throw new CliException(
                ExitCode.NotReady,
                $"{unsure} has a data folder, and no node is ready to confirm that {unsure} is not a voter. Nothing "
                + "was changed: start a majority of the voters, and try again.");
        var program = NodeLauncher.Of(terminal, Home);
        foreach (var node in outside)
        {
            // Its folder may be that of a removed node, or of a canceled change.
            if (cluster.Names.Contains(node)) await cluster.StopAsync(node, CancellationToken.None);
            MoveFolderAside(node);
        }
        ClusterFileEdit.Add(Home, outside.Except(cluster.Names), ThisMachine.IsFree);
        cluster.ReadFile();
        if (Home.CertificateFolder is { } folder && outside.Any(node => !new CertificateFolder(folder).Has(node)))
            new ClusterAuthority(terminal, Home).Create(client: null, hosts: [], CertificateDays);
        foreach (var node in nodes.Intersect(cluster.Names))
        {
            var started = _started[node] = await cluster.StartAsync(node, program, cancellation);
            if (started.Fresh) Report($"Started {node} at {cluster.Server(node).Address} (pid {started.Pid}).");
        }
        return outside;
    }

    /// <exception cref="CliException">One of the nodes that were started has ended.</exception>
    public void Check(IEnumerable<string> started)
    {
        if (started.FirstOrDefault(node => cluster.Pid(node) is null) is { } ended)
            throw CliException.Usage(NodeLog.WhyItEnded(Home.LogPath(ended), ended, _started[ended].LogFrom));
    }

    /// <summary>Stops nodes that have no vote, and takes them out of the cluster file.</summary>
    /// <param name="isUnused">Whether this command created the nodes' folders, for a change that did not begin.</param>
    public async Task StopAsync(IReadOnlyList<string> nodes, bool isUnused)
    {
        cluster.ReadFile();
        string[] listed = [.. nodes.Intersect(cluster.Names)];
        if (listed.Length == 0) return;
        using var held = Home.Lock();
        await Task.WhenAll(listed.Select(node => cluster.StopAsync(node, CancellationToken.None)));
        ClusterFileEdit.Remove(Home, listed);
        foreach (var node in listed)
            Report($"Stopped {node}" + (isUnused ? "." : $"; its data folder {Home.DataFolder(node)} can be deleted."));
    }

    public void Dispose() => cluster.Dispose();

    private bool HasData(string node) =>
        Directory.Exists(Home.DataFolder(node)) && Directory.EnumerateFileSystemEntries(Home.DataFolder(node)).Any();

    private void MoveFolderAside(string node)
    {
        if (!HasData(node)) return;
        var folder = Home.DataFolder(node);
        var aside = Home.FreeName($"{folder}.old");
        DurableFile.Rename(folder, aside);
        Report($"Moved the earlier data folder of {node} to {aside}.");
    }

    private void Report(string line)
    {
        if (!json) terminal.Out.WriteLine(line);
    }
}
