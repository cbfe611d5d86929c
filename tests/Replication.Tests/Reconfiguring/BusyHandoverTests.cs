using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>A handover among replicas whose censuses are never equal, because each stores a write first.</summary>
/// <remarks>docs/internals/protocol/nodes.md, rule R161.</remarks>
public sealed class BusyHandoverTests : IDisposable
{
    private readonly Bench _bench = new();
    private readonly List<Key> _repaired = [];
    private readonly Replica _replica;
    private readonly Handover _handover;
    private bool _canRepair = true;
    private Func<InstantLink, PeerRequest, PeerReply?>? _instead;

    public BusyHandoverTests()
    {
        _replica = new(_bench.Links[0].Store, e => throw e);
        var revision = 2;
        foreach (var link in _bench.Links)
        {
            link.Store.PutAll(Samples.Keys(200), 2, "x");
            link.Instead = request =>
            {
                if (request is PeerRequest.Heads) link.Store.PutAll([Samples.Key(7)], ++revision, "y");
                return request is PeerRequest.Highest
                    ? HandoverScan.Highest(link.Store)
                    : _instead?.Invoke(link, request);
            };
        }
        var voters = new ClusterConfiguration(
            Guid.Empty, 0, [.. _bench.Links.Select(link => new Voter(link.Node, link.Store.Identity.DiskId))]);
        _handover = new(
            _bench.Replicas, _bench.Terms, _bench.Clock, _replica, voters, RepairAsync, default)
        { PageRows = 10 };
    }

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task Only_the_keys_that_are_being_written_are_repaired_and_no_replica_is_scanned()
    {
        while (!_handover.IsDone) Assert.Null(await _handover.StepAsync().Soon());
        Assert.Equal(Samples.Key(7), Assert.Single(_repaired));
        var digests = _bench.Links.SelectMany(link => link.Requests).OfType<PeerRequest.Heads>();
        Assert.All(digests, request => Assert.True(request is { MayCoverAll: true, Seal: not null }));
    }

    [Theory]
    [InlineData("equal", 0), InlineData("absent", 1), InlineData("other epoch", 1), InlineData("silent", 1)]
    public async Task A_key_needs_no_repair_once_all_sealed_replicas_report_the_same_entry(string state, int repairs)
    {
        Assert.Null(await _handover.StepAsync().Soon());
        foreach (var link in _bench.Links) link.Store.PutAll([Samples.Key(7)], 99, state == "absent" ? null : "z");
        _instead = (link, request) =>
        {
            if (link != _bench.Links[1]) return null;
            if (state == "silent") return new PeerReply.Unreachable("down");
            return state == "other epoch" ? (PeerReply.Ballots)link.Answer(request) with { Epoch = 9 } : null;
        };
        Assert.Null(await _handover.StepAsync().Soon());
        Assert.True(_handover.IsDone);
        Assert.Equal(repairs, _repaired.Count);
    }

    [Theory]
    [InlineData(2, false), InlineData(3, true)]
    public async Task A_repair_that_fails_is_repeated_before_the_handover_starts_over(int failures, bool startsOver)
    {
        _canRepair = false;
        Assert.Null(await _handover.StepAsync().Soon());
        for (var i = 0; i < failures; i++) Assert.NotNull(await _handover.StepAsync().Soon());
        Assert.Equal(startsOver, _handover.Proven == 0);
        Assert.False(_handover.IsDone);
        _canRepair = true;
        while (!_handover.IsDone) Assert.Null(await _handover.StepAsync().Soon());
        Assert.Equal(Samples.Key(7), Assert.Single(_repaired));
    }

    [Fact]
    public async Task A_brief_refusal_causes_no_scan()
    {
        _instead = (_, request) => request is PeerRequest.Changes ? new PeerReply.Unreachable("down") : null;
        Assert.Null(await _handover.StepAsync().Soon());
        _instead = null;
        while (!_handover.IsDone) Assert.Null(await _handover.StepAsync().Soon());
        Assert.All(_bench.Links[1].Requests.OfType<PeerRequest.Heads>(), request => Assert.True(request.MayCoverAll));
    }

    private Task<bool> RepairAsync(Key key)
    {
        if (_canRepair) _repaired.Add(key);
        return Task.FromResult(_canRepair);
    }
}
