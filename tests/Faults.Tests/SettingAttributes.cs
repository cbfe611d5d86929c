using OrleansKv.Faults.Etcd;
using OrleansKv.Faults.Machines;
using OrleansKv.Faults.Network;

namespace OrleansKv.Faults;

/// <summary>A run that takes minutes: only with `./test.sh --faults`.</summary>
public sealed class FaultSoakFactAttribute : TierFactAttribute
{
    public FaultSoakFactAttribute() : base(3) =>
        Skip = Settings.Minutes is null ? "Only with KV_FAULTS=<minutes>." : null;
}

/// <summary>The comparison with etcd: only with `./test.sh --compare-etcd`.</summary>
public sealed class CompareFactAttribute : TierFactAttribute
{
    public CompareFactAttribute() : base(3) =>
        Skip = Settings.IsComparing ? EtcdCluster.Missing : "Only with KV_COMPARE=1.";
}

/// <summary>Skipped, with the reason, where no small file system can be mounted.</summary>
public sealed class DiskFactAttribute : TierFactAttribute
{
    public DiskFactAttribute() : base(2) => Skip = TestDisk.Missing is { } why ? $"No test disk: {why}." : null;
}

/// <inheritdoc cref="DiskFactAttribute"/>
public sealed class DiskTheoryAttribute : TheoryAttribute
{
    public DiskTheoryAttribute() => Skip = TestDisk.Missing is { } why ? $"No test disk: {why}." : null;
}

/// <summary>Skipped, with the reason, where the clock of a process cannot be moved.</summary>
public sealed class ClockFactAttribute : TierFactAttribute
{
    public ClockFactAttribute() : base(2) => Skip = FakeClock.Missing is { } why ? $"No test clock: {why}." : null;
}

/// <summary>A long test that sets the clocks of its processes.</summary>
public sealed class LongClockFactAttribute : TierFactAttribute
{
    public LongClockFactAttribute() : base(3) => Skip = Effort.Skip ?? new ClockFactAttribute().Skip;
}

/// <summary>A long test on hosts in network namespaces.</summary>
public sealed class LongNetworkFactAttribute : TierFactAttribute
{
    public LongNetworkFactAttribute() : base(3) => Skip =
        Effort.Skip ?? (TestNetwork.Missing is { } why ? $"No test network: {why}." : null);
}

/// <summary>A test that delays the reads of a node's disk.</summary>
public sealed class SlowReadsFactAttribute : TierFactAttribute
{
    public SlowReadsFactAttribute(int tier = 3) : base(tier) => Skip =
        (tier == 3 ? Effort.Skip : null) ?? (SlowReads.Missing is { } why ? $"No slow reads: {why}." : null);
}

/// <summary>A long test on virtual machines.</summary>
public sealed class LongMachineFactAttribute : TierFactAttribute
{
    public LongMachineFactAttribute() : base(3) => Skip =
        Effort.Skip ?? (Machine.Missing is { } why ? $"No virtual machines: {why}." : null);
}

internal static class Settings
{
    public static double? Minutes { get; } = Get("KV_FAULTS") is { } text ? double.Parse(text) : null;

    public static int YearMinutes { get; } = int.Parse(Get("KV_YEAR") ?? "60");

    public static bool IsComparing { get; } = Get("KV_COMPARE") is not null;

    public static int Seed { get; } = int.Parse(Get("KV_SEED") ?? $"{Random.Shared.Next(1_000_000)}");

    private static string? Get(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? text : null;
}
