using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Hosting.Tests;

/// <summary>A process on a machine with four processors.</summary>
/// <remarks>Rule R157.</remarks>
public sealed class ProcessorLoadTests
{
    private readonly Dictionary<string, string> _files = [];

    [Theory]
    [InlineData(0.5, 300, false), InlineData(0.5, 20, true), InlineData(0.05, 0, false)]
    [InlineData(1.5, null, false), InlineData(2.5, null, true)]
    public void A_busy_process_is_saturated_if_its_machine_cannot_give_it_as_much_again(
        double used, int? idleTicks, bool expected) => Assert.Equal(expected, IsSaturated(used, idleTicks));

    [Theory, InlineData("25000", true), InlineData("100000", false), InlineData("max", false)]
    public void The_quota_of_its_control_group_counts(string quota, bool expected)
    {
        _files["/proc/self/cgroup"] = "0::/system.slice/kv.service\n";
        _files["/sys/fs/cgroup/system.slice/kv.service/cpu.max"] = $"{quota} 100000\n";
        Assert.Equal(expected, IsSaturated(0.2, idleTicks: 300));
    }

    [Theory, InlineData("/kv", "5000", true), InlineData("", "5000", true), InlineData("/kv", "-1", false)]
    public void A_quota_of_the_first_version_counts_also_in_a_container(string folder, string quota, bool expected)
    {
        _files["/proc/self/cgroup"] = "4:cpuset:/\n3:cpu,cpuacct:/kv\n0::/\n";
        _files[$"/sys/fs/cgroup/cpu{folder}/cpu.cfs_quota_us"] = $"{quota}\n";
        _files[$"/sys/fs/cgroup/cpu{folder}/cpu.cfs_period_us"] = "20000\n";
        Assert.Equal(expected, IsSaturated(0.2, idleTicks: 300));
    }

    /// <param name="used">The processors that the process uses.</param>
    /// <param name="idleTicks">The machine's idle hundredths in each second; null if it does not tell.</param>
    private bool IsSaturated(double used, int? idleTicks)
    {
        var time = new FakeTimeProvider();
        var load = new ProcessorLoad(time, 4, () => (time.GetUtcNow() - time.Start) * used, _files.GetValueOrDefault);
        var isSaturated = false;
        for (var second = 1; second <= 2; second++)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            if (idleTicks is not null) _files["/proc/stat"] = $"cpu  900 0 80 {second * idleTicks} 7 0 3 0\ncpu0 1\n";
            isSaturated = load.SampleSaturation();
        }
        return isSaturated;
    }
}
