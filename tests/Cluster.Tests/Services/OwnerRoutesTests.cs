using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client;

namespace OrleansKv.Cluster.Tests.Services;

/// <summary>As in Orleans, each new grain gets the next gateway, and keeps it.</summary>
public sealed class OwnerRoutesTests
{
    private static readonly string[] Names = ["A", "B", "C"];

    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<int, string> _gatewayOf = [];
    private readonly StoreRoute _usual;
    private readonly OwnerRoutes _routes;
    private string[] _gateways = Names;
    private string? _notReady;
    private Action? _onAsked;

    public OwnerRoutesTests() => _routes = new(_usual = new(_time), StatusOfAsync, _time);

    [Fact]
    public async Task Only_a_busy_client_looks_for_the_owners_and_it_keeps_their_grains()
    {
        for (var i = 0; i < OwnerRoutes.Changes; i++, _time.Advance(OwnerRoutes.Interval / 10))
            Assert.Equal("---", Targets());
        await _routes.Survey;
        Assert.Empty(_gatewayOf);
        for (var i = 0; i < 3; i++) await WorkAsync();
        Assert.Equal(("-BC", 3), (Targets(), _gatewayOf.Count));
        _time.Advance(3 * OwnerRoutes.Interval);
        Assert.Equal("---", Targets());
    }

    /// <summary>The survey has gone around all gateways, so a new grain would get the first one again.</summary>
    [Fact]
    public async Task The_usual_route_moves_to_another_node_which_then_has_no_second_route()
    {
        await WorkAsync();
        _usual.Leave(_usual.Key);
        Assert.Equal(("C", "---"), ((await StatusOfAsync(_usual.Key))!.Node, Targets()));
        await WorkAsync();
        Assert.Equal("AB-", Targets());
    }

    [Fact]
    public async Task After_a_failure_all_changes_take_the_usual_route_for_a_while()
    {
        await WorkAsync();
        _time.Advance(OwnerRoutes.Interval);
        _routes.Forget();
        await WorkAsync(after: OwnerRoutes.Interval / 2);
        Assert.Equal("---", Targets());
        await WorkAsync();
        Assert.Equal("-BC", Targets());
    }

    [Fact]
    public async Task A_survey_is_void_if_an_attempt_fails_meanwhile()
    {
        _onAsked = _routes.Forget;
        await WorkAsync();
        Assert.Equal("---", Targets());
    }

    [Fact]
    public async Task A_node_is_left_while_it_is_not_ready_and_found_again_after_its_grains_have_moved()
    {
        await WorkAsync();
        _notReady = "B";
        await WorkAsync();
        Assert.Equal("--C", Targets());
        foreach (var (key, _) in _gatewayOf.Where(grain => grain.Value == "B").ToArray()) _gatewayOf[key] = "C";
        _notReady = null;
        await WorkAsync();
        Assert.Equal("-BC", Targets());
    }

    [Fact]
    public async Task Owners_are_found_after_an_hour_in_which_only_one_gateway_was_in_reach()
    {
        _gateways = ["B"];
        for (var i = 0; i < TimeSpan.FromHours(1) / OwnerRoutes.Interval; i++) await WorkAsync();
        Assert.Equal("---", Targets());
        _gateways = Names;
        for (var i = 0; i < TimeSpan.FromMinutes(6) / OwnerRoutes.Interval; i++) await WorkAsync();
        Assert.Equal("A-C", Targets());
    }

    private Task WorkAsync(TimeSpan? after = null)
    {
        _time.Advance(after ?? OwnerRoutes.Interval);
        for (var i = 0; i < OwnerRoutes.Changes; i++) _routes.ForChange("key");
        return _routes.Survey;
    }

    /// <returns>The gateways for a key of A, of B and of C, with a dash for the usual route.</returns>
    private string Targets() =>
        string.Concat(Names.Select(name => _routes.ForChange(KeyOf(name)) is { } key ? _gatewayOf[key] : "-"));

    private static string KeyOf(string owner) => Enumerable.Range(0, 100).Select(i => $"k{i}")
        .First(key => Rendezvous.Owner(key, Array.ConvertAll(Names, NodeId.Parse)) == NodeId.Parse(owner));

    private Task<ClusterStatus?> StatusOfAsync(int key)
    {
        _onAsked?.Invoke();
        _gatewayOf.TryAdd(key, _gateways[_gatewayOf.Count % _gateways.Length]);
        var node = _gatewayOf[key];
        return Task.FromResult<ClusterStatus?>(
            new(node, "up", node != _notReady, null, "cluster", 1, 1, []) { Owners = Names });
    }
}
