using Microsoft.Extensions.Time.Testing;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

public sealed class CommitMonitorTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly NotedLog _log = new();
    private readonly CommitMonitor _watch;

    public CommitMonitorTests() => _watch = new(NodeId.Parse("A"), _time, TimeSpan.FromSeconds(1), _log);

    [Fact]
    public void Slow_commits_are_logged_together_with_their_number_and_the_longest_time()
    {
        Commit(99);
        _watch.Report();
        Assert.Empty(_log.Lines);

        foreach (var milliseconds in new[] { 100, 20, 350, 120 }) Commit(milliseconds);
        Assert.Empty(_log.Lines);
        _watch.Report();
        _watch.Report();
        Assert.Equal(
            "Warning: A has a slow disk: in the last second 3 commits took longer than 100 ms, the longest 350 ms. "
            + "Find out what else uses the disk",
            Assert.Single(_log.Lines));

        Commit(200);
        _watch.Report();
        Assert.Contains("1 commits took longer than 100 ms, the longest 200 ms", _log.Lines.Last());
    }

    [Fact]
    public void A_commit_that_does_not_complete_is_logged_once_and_again_when_the_disk_hangs_again()
    {
        foreach (var turn in new[] { 1, 2 })
        {
            _watch.Run(_ =>
            {
                Pass(999);
                Assert.Null(_watch.HangsFor);
                Pass(1);
                Assert.Equal(TimeSpan.FromSeconds(1), _watch.HangsFor);
                _watch.Report();
                Pass(500);
                _watch.Report();
            }, turn);
            Assert.Null(_watch.HangsFor);
            Assert.Equal(turn, _log.Lines.Count(line => line.StartsWith(
                "Warning: The disk of A hangs: a commit has not completed for 1.0 s", StringComparison.Ordinal)));
            _watch.Report();
        }
    }

    private void Commit(int milliseconds) => _watch.Run(Pass, milliseconds);

    private void Pass(int milliseconds) => _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
}
