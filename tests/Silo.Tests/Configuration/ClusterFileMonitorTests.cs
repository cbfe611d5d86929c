using OrleansKv.Engine;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Tests.Configuration;

/// <remarks>docs/configuration.md, Changing the file.</remarks>
public sealed class ClusterFileMonitorTests : IDisposable
{
    private const string First = """{ "nodes": ["kv1", "kv2"] }""";

    private readonly TempFolder _folder = new();
    private readonly NotedLog _log = new();
    private readonly List<string> _applied = [];
    private readonly ClusterFileMonitor _monitor;
    private string? _refusal;

    public ClusterFileMonitorTests()
    {
        File.WriteAllText(_folder["file"], First);
        _monitor = new(NodeId.Parse("A"), Read(), Read, Apply, _log);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void New_nodes_are_used_once_and_other_options_wait_for_a_restart()
    {
        Change("""{ "nodes": ["kv1", "", "kv3"], "timing": { "round": 2000 } }""");
        _monitor.Check();
        Assert.Equal(["A,C"], _applied);
        Assert.Null(_monitor.Problem);
        Assert.Equal(
            [
                "Information: A has read the cluster file again: A at kv1:3100, C at kv3:3100",
                "Information: A uses the new value of timing.round only after a restart",
            ],
            _log.Lines);
    }

    [Theory]
    [InlineData(null, "cannot be read")]
    [InlineData("", "is not valid")]
    [InlineData("""{ "nodes": ["kv1", "kv2", "k""", "is not valid")]
    [InlineData("""{ "nodes": [] }""", "names no nodes")]
    [InlineData("""{ "nodes": ["kv1", "kv2", "kv2"] }""", "same peer address")]
    [InlineData("""{ "nodes": ["kv1", "kv2", "kv3"], "host": [] }""", "unknown option host")]
    [InlineData("""{ "nodes": ["kv1", "kv2", "kv3"], "limits": { "maxRequests": -1 } }""", "maxRequests")]
    [InlineData("""{ "nodes": ["kv2", "kv3"] }""", "gives A other addresses")]
    [InlineData("""{ "nodes": { "A": "kv1", "B": { "http": "b:1", "peer": "b:2" } } }""", "no \"silo\" address")]
    public void A_bad_file_changes_nothing_and_is_reported_once_until_it_is_corrected(string? text, string reason)
    {
        Change(text);
        _monitor.Check();
        Assert.Empty(_applied);
        Assert.Contains(reason, _monitor.Problem, StringComparison.Ordinal);
        Assert.StartsWith("Error: A keeps the nodes", Assert.Single(_log.Lines), StringComparison.Ordinal);
        Change(First);
        Assert.Null(_monitor.Problem);
    }

    [Fact]
    public void A_file_that_was_refused_is_used_as_soon_as_the_voters_allow_it()
    {
        _refusal = "B is a voter";
        Change("""{ "nodes": ["kv1"] }""");
        Assert.Equal(_refusal, _monitor.Problem);
        _refusal = null;
        _monitor.Check();
        Assert.Equal(["A"], _applied);
        Assert.Null(_monitor.Problem);
    }

    private Settings Read() => Settings.Read(
        new OptionTable(new LimitOptions()), ["--config", _folder["file"]],
        new("kv1", [], new Dictionary<string, string>()));

    private string? Apply(ClusterSettings file)
    {
        if (_refusal is null) _applied.Add(string.Join(',', file.Nodes.Keys));
        return _refusal;
    }

    private void Change(string? text)
    {
        if (text is null) File.Delete(_folder["file"]);
        else File.WriteAllText(_folder["file"], text);
        _monitor.Check();
    }
}
