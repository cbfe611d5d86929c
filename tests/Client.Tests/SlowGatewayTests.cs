using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Client.Tests;

/// <summary>docs/client.md, Slow and silent nodes. As in Orleans, each new grain gets the next gateway.</summary>
public sealed class SlowGatewayTests
{
    private static readonly string[] Names = ["A", "B", "C", "D", "E"];

    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<int, string> _gatewayOf = [];
    private readonly StoreRoute _route;
    private readonly SlowNodeDetour _detour;
    private string[] _gateways = Names;
    private string[] _slow = [];

    public SlowGatewayTests()
    {
        _route = new(_time);
        _detour = new(_route, _time);
    }

    [Fact]
    public async Task The_route_passes_two_slow_nodes_and_returns_when_its_own_has_recovered()
    {
        Assert.Equal("A", await GatewayAfterCallAsync());
        _slow = ["A", "B"];
        Assert.Equal("C", await GatewayAfterCallAsync());
        Assert.Equal("C", await GatewayAfterCallAsync());
        _slow = ["B"];
        Assert.Equal("A", await GatewayAfterCallAsync());
    }

    [Fact]
    public async Task A_slow_node_is_kept_until_another_gateway_is_in_reach()
    {
        _slow = _gateways = ["A"];
        Assert.Equal("A", await GatewayAfterCallAsync());
        _gateways = ["A", "B"];
        Assert.Equal("A", await GatewayAfterCallAsync());
        _time.Advance(SlowNodeDetour.SearchPause);
        Assert.Equal("B", await GatewayAfterCallAsync());
    }

    [Fact]
    public async Task Changes_leave_a_slow_owner_before_the_next_survey()
    {
        var owners = new OwnerRoutes(_route, StatusOfAsync, _time);
        for (var i = 0; i < OwnerRoutes.Changes; i++) owners.ForChange("k");
        await owners.Survey;
        var key = Enumerable.Range(0, 100).Select(i => $"k{i}").First(each => owners.ForChange(each) is not null);
        _slow = [_gatewayOf[owners.ForChange(key)!.Value]];
        await GatewayAfterCallAsync();
        Assert.Null(owners.ForChange(key));
    }

    private async Task<string> GatewayAfterCallAsync()
    {
        _time.Advance(SlowNodeDetour.MaxStatusAge);
        _detour.Refresh(StatusOfAsync);
        await _detour.Check;
        return _gatewayOf[_route.Key];
    }

    private Task<ClusterStatus?> StatusOfAsync(int key)
    {
        _gatewayOf.TryAdd(key, _gateways[_gatewayOf.Count % _gateways.Length]);
        var rows = Names.Select(name => new NodeStatus(name, "up", true, null, 0, true, 0, 0, 0)
        {
            Slow = _slow.Contains(name) ? "its disk reads slowly" : null,
        });
        return Task.FromResult<ClusterStatus?>(
            new(_gatewayOf[key], "up", true, null, "c1", 1, 1, [.. rows]) { Owners = [.. Names.Except(_slow)] });
    }
}
