using Xunit.Abstractions;
using Xunit.Sdk;

namespace OrleansKv.Storage.Tests;

/// <summary>The power fails after every write and sync of a write-ahead log, with torn and reordered sectors.</summary>
/// <remarks>docs/internals/storage.md, The write-ahead log.</remarks>
public sealed class PowerFailureTests(ITestOutputHelper output)
{
    private const int ControlSeeds = 10;

    [Fact]
    public void No_power_failure_loses_a_commit_or_invents_one_or_looks_like_damage()
    {
        var failures = Enumerable.Range(1, Effort.Of(usually: 10, inLongRuns: 2000)).Sum(seed => Run(new(seed)));
        output.WriteLine($"{failures} power failures");
        Assert.True(failures > 5000);
    }

    [Fact]
    public void Without_the_salt_a_value_passes_for_a_commit() =>
        AssertCaught(seed => new(seed) { HasNoSalt = true }, "a value has passed for a commit");

    [Fact]
    public void Without_the_flush_before_reuse_a_commit_is_lost() =>
        AssertCaught(seed => new(seed) { SkipsFlushBeforeReuse = true }, "is lost");

    private static void AssertCaught(Func<int, SimulatedLog> create, string finding) => Assert.Contains(
        Enumerable.Range(1, ControlSeeds).Select(seed => Record.Exception(() => Run(create(seed)))),
        caught => caught is XunitException && caught.Message.Contains(finding, StringComparison.Ordinal));

    /// <summary>Commits, flushes, checks and restarts at random, across many laps.</summary>
    /// <returns>The number of power failures that were tried.</returns>
    private static int Run(SimulatedLog log)
    {
        var random = log.Random;
        var failures = 0;
        log.Start(new(), FailPower);
        for (var step = 0; step < 150; step++)
        {
            switch (random.Next(40))
            {
                case < 3:
                    log.EndFlush();
                    break;
                case < 7:
                    log.Time.Advance(WriteAheadLog.SlowLap);
                    Assert.False(log.Log.Check());
                    break;
                case 7:
                    log.Log.Empty(flushes: random.Next(2) == 0);
                    break;
                case 8:
                    // The power really fails at the first write of a commit, and the log continues from what is left.
                    log.Folder.Changed = () => throw new PowerFailure();
                    Assert.Throws<PowerFailure>(() => log.Commit(random.Next(16, 3 * SegmentFormat.Page)));
                    log.Start(log.Folder.AfterPowerFailure(random), FailPower);
                    break;
                case 9:
                    log.Commit(random.Next(SimulatedLog.SegmentBytes / 2, 2 * SimulatedLog.SegmentBytes));
                    break;
                default:
                    log.Commit(random.Next(16, random.Next(2) == 0 ? 500 : 4 * SegmentFormat.Page));
                    break;
            }
        }
        return failures;

        void FailPower()
        {
            for (var i = 0; i < 2; i++, failures++) log.AssertRecovers(log.Folder.AfterPowerFailure(random));
        }
    }

    private sealed class PowerFailure : Exception;
}
