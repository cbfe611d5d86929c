using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Measuring;

/// <summary>Reads the servers' counters before and after a load and adds its costs to its figures.</summary>
internal sealed class Meter(Cluster cluster)
{
    private readonly CpuTime[] _cpu = Cpu(cluster);
    private readonly long _written = Disks.WrittenBytes;
    private readonly double _switches = Switches(cluster);
    private readonly TimeSpan _ownCpu = Environment.CpuUsage.TotalTime;
    private readonly long _allocated = GC.GetTotalAllocatedBytes();

    /// <param name="operations">That succeeded in between.</param>
    public void AddCosts(Dictionary<string, double> figures, double operations)
    {
        figures[Figure.Memory] = Memory(cluster);
        figures[Figure.PrivateMemory] = cluster.Servers.Max(s => s.PrivateMegabytes);
        if (operations == 0) return;
        figures[Figure.ClientBytes] = (GC.GetTotalAllocatedBytes() - _allocated) / operations;
        var cpu = Cpu(cluster).Zip(_cpu, (now, before) => now - before).ToList();
        figures[Figure.Cpu] = cpu.Sum(server => server.Total) * 1e6 / operations;
        figures[Figure.UserCpu] = cpu.Sum(server => server.User) * 1e6 / operations;
        figures[Figure.KernelCpu] = cpu.Sum(server => server.Kernel) * 1e6 / operations;
        figures[Figure.BusiestCpu] = cpu.Max(server => server.Total) * 1e6 / operations;
        figures[Figure.Written] = (Disks.WrittenBytes - _written) / operations;
        figures[Figure.Switches] = (Switches(cluster) - _switches) / operations;
        figures[Figure.ClientCpu] = (Environment.CpuUsage.TotalTime - _ownCpu).TotalMicroseconds / operations;
    }

    public static double Memory(Cluster cluster) => cluster.Servers.Max(s => s.MemoryMegabytes);

    private static CpuTime[] Cpu(Cluster cluster) => [.. cluster.CpuTimes()];

    private static double Switches(Cluster cluster) => cluster.Servers.Sum(s => s.ThreadSwitches);
}
