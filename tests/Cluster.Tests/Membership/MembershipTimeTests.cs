using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using OrleansKv.Replication.Clocks;
using OrleansKv.Silo;

namespace OrleansKv.Cluster.Tests.Membership;

public sealed class MembershipTimeTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly List<double> _fired = [];

    [Fact]
    public void Samples_and_timeouts_fire_together_and_no_timeout_is_early()
    {
        _clock.Advance(TimeSpan.FromMilliseconds(37));
        var time = new MembershipTime(_clock);
        using var samples = Start(time, due: 100, period: 100);
        using var timeout = Start(time, due: 500, period: -1);
        for (var i = 0; i < 700; i++) _clock.Advance(TimeSpan.FromMilliseconds(1));
        // The first tick has two samples: see StallDetectionTests.
        Assert.Equal([100, 100, 200, 300, 400, 500, 600, 600, 700], _fired);
    }

    [Fact]
    public void The_time_does_not_follow_a_step_back()
    {
        var machine = new SetClock();
        var time = new MembershipTime(machine);
        var before = time.GetUtcNow();
        machine.Offset = TimeSpan.FromHours(-1);
        Assert.True(time.GetUtcNow() >= before);
    }

    [Fact]
    public void Nothing_fires_after_it_was_disposed()
    {
        Start(new(_clock), due: 100, period: 100).Dispose();
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Empty(_fired);
    }

    /// <summary>FailureDetectionTests shows the eviction with real processes, without a limit on its time.</summary>
    [Fact]
    public void A_silo_is_suspected_after_at_most_three_seconds_of_silence()
    {
        var options = new ClusterMembershipOptions();
        SiloFactory.DetectFailures(options);
        Assert.True(options.NumMissedProbesLimit * options.MaxProbeTimeout <= TimeSpan.FromSeconds(3));
    }

    private ITimer Start(MembershipTime time, int due, int period) => time.CreateTimer(
        _ => _fired.Add((_clock.GetUtcNow() - _clock.Start).TotalMilliseconds), null,
        TimeSpan.FromMilliseconds(due), TimeSpan.FromMilliseconds(period));
}
