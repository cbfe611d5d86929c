namespace OrleansKv.Runner.Systems;

/// <summary>Limits each server to a quarter of a core while it exists, with a control group for each.</summary>
internal sealed class CpuQuota : IDisposable
{
    private const int PeriodMicroseconds = 20_000;
    private const int QuotaMicroseconds = PeriodMicroseconds / 4;

    private static readonly bool IsVersion1 = Directory.Exists("/sys/fs/cgroup/cpu");
    private static readonly string Root = IsVersion1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";

    private readonly List<Server> _servers = [];

    /// <exception cref="BenchException">This user may not create control groups.</exception>
    public CpuQuota(IEnumerable<Server> servers)
    {
        try
        {
            foreach (var server in servers) Limit(server);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Dispose();
            throw new BenchException($"To limit the servers' processor time, run this part as root. {e.Message}");
        }
    }

    public void Dispose()
    {
        foreach (var server in _servers)
        {
            if (!server.HasEnded) File.WriteAllText($"{Root}/cgroup.procs", $"{server.Id}");
            Directory.Delete(GroupOf(server));
        }
    }

    private static string GroupOf(Server server) => $"{Root}/orleanskv-bench-{server.Id}";

    private void Limit(Server server)
    {
        var group = GroupOf(server);
        Directory.CreateDirectory(group);
        _servers.Add(server);
        if (IsVersion1)
        {
            File.WriteAllText($"{group}/cpu.cfs_period_us", $"{PeriodMicroseconds}");
            File.WriteAllText($"{group}/cpu.cfs_quota_us", $"{QuotaMicroseconds}");
        }
        else
        {
            File.WriteAllText($"{group}/cpu.max", $"{QuotaMicroseconds} {PeriodMicroseconds}");
        }
        File.WriteAllText($"{group}/cgroup.procs", $"{server.Id}");
    }
}
