using System.Text;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Tests.Clusters;

/// <summary>What 'kv up --nodes' and 'kv node' write into the cluster file of a home.</summary>
public sealed class ClusterFileEditTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private Home Home => new(_folder.Path);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_cluster_that_has_grown_has_the_file_of_one_that_began_so()
    {
        var three = new Home(_folder["three"]);
        three.MakeCluster(5000, isFree: _ => true);
        Assert.Equal(["A"], Home.MakeCluster(5000, isFree: _ => true, nodes: 1).Nodes.Keys);
        ClusterFileEdit.Add(Home, ["B", "C"], _ => true);
        Assert.Equal(three.Cluster().Nodes, Home.Cluster().Nodes);
        var refused = Assert.Throws<CliException>(() => Home.MakeCluster(null, nodes: 1));
        Assert.Contains("'kv node add' or 'kv node remove'", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_node_gets_the_next_ports_that_are_neither_taken_nor_listed()
    {
        Home.MakeCluster(5000, isFree: _ => true);
        ClusterFileEdit.Remove(Home, ["A"]);
        ClusterFileEdit.Add(Home, ["D", "E"], port => port != 5203);
        Assert.Equal(
            ["B 5001 5064", "C 5002 5065", "D 5004 5067", "E 5005 5068"],
            Home.MakeCluster(5000).Nodes.Select(n => $"{n.Key} {n.Value.Http[10..]} {n.Value.Redis![10..]}"));
        var none = Assert.Throws<CliException>(() => ClusterFileEdit.Add(Home, ["F"], _ => false));
        Assert.Contains("no free ports for F", none.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void Other_options_their_comments_and_the_mode_of_the_file_stay(string encoding)
    {
        const string Before = "{ // größer\r\n  \"tls\": { \"nodes\": 1 }, \"Nodes\": ";
        const string After = ",\r\n  \"timing\": { \"round\": 2000, }, /* last */\r\n}";
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        var path = Home.ConfigurationPath;
        File.WriteAllText(path, $"{Before}[\"\", \"localhost\"]{After}", Encoding.GetEncoding(encoding));
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, Mode);
        ClusterFileEdit.Add(Home, ["C"], _ => true);
        Assert.StartsWith(Before, File.ReadAllText(path), StringComparison.Ordinal);
        Assert.EndsWith(After, File.ReadAllText(path), StringComparison.Ordinal);
        if (!OperatingSystem.IsWindows()) Assert.Equal(Mode, File.GetUnixFileMode(path));
        Assert.Equal(
            ["B localhost:3100", "C localhost:3101"], Home.Cluster().Nodes.Select(n => $"{n.Key} {n.Value.Peer}"));
    }
}
