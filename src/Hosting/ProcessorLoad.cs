using System.Globalization;

namespace OrleansKv.Hosting;

/// <summary>
/// Tells whether this process is <i>saturated</i>: busy, and unable to get twice the processor time that it uses. On
/// Linux, the quota of its control group and the other processes of the machine count. For one thread at a time.
/// </summary>
/// <param name="usedTime">Returns the processor time that the process has used so far.</param>
/// <param name="read">Returns the text of a system file; null if there is none.</param>
internal sealed class ProcessorLoad(
    TimeProvider time, int processors, Func<TimeSpan> usedTime, Func<string, string?> read)
{
    /// <summary>The part of a processor from which a process is busy. An idle node uses a fifth of that.</summary>
    private const double Busy = 0.125;

    /// <summary>The unit of <c>/proc/stat</c>.</summary>
    private const double TicksPerSecond = 100;

    private long _sampledAt = time.GetTimestamp();
    private TimeSpan _used = usedTime();

    /// <summary>The machine's idle seconds at the last sample; null if they were not read.</summary>
    private double? _idle;

    public static ProcessorLoad OfThisProcess() =>
#pragma warning disable RS0030 // processor time is real time
        new(TimeProvider.System, Environment.ProcessorCount, () => Environment.CpuUsage.TotalTime, ReadSystemFile);
#pragma warning restore RS0030

    /// <summary>Whether the process was saturated since the last call.</summary>
    public bool SampleSaturation()
    {
        var seconds = time.GetElapsedTime(_sampledAt).TotalSeconds;
        var usedBefore = _used;
        var idleBefore = _idle;
        _sampledAt = time.GetTimestamp();
        _used = usedTime();
        _idle = null;

        // All rates are in processors. An idle node returns before it reads any file.
        var used = (_used - usedBefore).TotalSeconds / seconds;
        if (used < Busy) return false;
        _idle = IdleSeconds();
        return 2 * used > processors || 2 * used > Quota() || used > (_idle - idleBefore) / seconds;
    }

    private static string? ReadSystemFile(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && File.Exists(path) ? File.ReadAllText(path) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <returns>Null for "max" and "-1", which both mean that there is no limit.</returns>
    private static double? Number(string? text) =>
        long.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <summary>The time that the machine could have given away: also that of processes with a low priority.</summary>
    private double? IdleSeconds() =>
        read("/proc/stat")?.Split(' ', 7, StringSplitOptions.RemoveEmptyEntries)
            is ["cpu", _, var nice, _, var idle, var awaitingDisk, _]
            ? (Number(nice) + Number(idle) + Number(awaitingDisk)) / TicksPerSecond
            : null;

    /// <summary>
    /// The processors that the control group allows now; null if it has no quota. .NET's own count is rounded up, and
    /// fixed at the start.
    /// </summary>
    private double? Quota() => read("/proc/self/cgroup")?.Split('\n').Min(line => line.Split(':', 3) switch
    {
        [_, "", var group] => QuotaOfVersion2(group),
        // A container sees its own group at the root.
        [_, var controllers, var group] when controllers.Split(',').Contains("cpu") =>
            QuotaOfVersion1(group) ?? QuotaOfVersion1(""),
        _ => null,
    });

    private double? QuotaOfVersion1(string group) =>
        Number(read($"/sys/fs/cgroup/cpu{group}/cpu.cfs_quota_us"))
        / Number(read($"/sys/fs/cgroup/cpu{group}/cpu.cfs_period_us"));

    private double? QuotaOfVersion2(string group) =>
        read($"/sys/fs/cgroup{group}/cpu.max")?.Split(' ') is [var quota, var period]
            ? Number(quota) / Number(period)
            : null;
}
