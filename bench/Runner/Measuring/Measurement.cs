using OrleansKv.Load;

namespace OrleansKv.Runner.Measuring;

/// <summary>What one system did in one scenario in one round, as named figures.</summary>
internal sealed record Measurement(
    string Scenario, string System, int Round, IReadOnlyDictionary<string, double> Figures);

/// <summary>The names of figures, with their units.</summary>
internal static class Figure
{
    /// <summary>Operations a second.</summary>
    public const string Rate = "rate";

    /// <summary>Milliseconds, as all latencies.</summary>
    public const string P50 = "p50";
    public const string P99 = "p99";
    public const string P999 = "p99.9";
    public const string Max = "max";
    public const string Errors = "errors";

    /// <summary>Microseconds of processor time of the three servers for an operation.</summary>
    public const string Cpu = "cpu";

    /// <summary>The part of <see cref="Cpu"/> that is spent in user mode.</summary>
    public const string UserCpu = "user";

    /// <summary>The part of <see cref="Cpu"/> that is spent in the kernel.</summary>
    public const string KernelCpu = "kernel";

    /// <summary>Bytes that all servers together allocate on the managed heap per operation.</summary>
    public const string Allocated = "allocated";

    /// <summary>
    /// Microseconds of processor time of the load generator for an operation. The servers lack that time.
    /// </summary>
    public const string ClientCpu = "client-cpu";

    /// <summary>The part of <see cref="Cpu"/> that the busiest server takes.</summary>
    public const string BusiestCpu = "busiest-cpu";

    /// <summary>Bytes that the load generator allocates for an operation.</summary>
    public const string ClientBytes = "client-bytes";

    /// <summary>Processor use of all three servers without any load, in percent of a core.</summary>
    public const string IdleCpu = "idle";

    /// <summary>Changes of the running thread for an operation, of all three servers.</summary>
    public const string Switches = "switches";

    /// <summary>Bytes to disk for an operation, by all three servers.</summary>
    public const string Written = "written";

    /// <summary>fsync and fdatasync calls for an operation, of all three servers.</summary>
    public const string Syncs = "syncs";

    /// <summary>Resident MB of the largest node.</summary>
    public const string Memory = "memory";

    /// <summary>Resident MB of the largest node, without mapped files.</summary>
    public const string PrivateMemory = "private";

    /// <summary>Seconds without any success around a kill.</summary>
    public const string Gap = "gap";

    /// <summary>Seconds without a write of one key of the dead node: the worst key.</summary>
    public const string KeyGap = "key-gap";

    /// <summary>
    /// Seconds without a write of the worst key before anything was killed: the gap that the load itself leaves.
    /// </summary>
    public const string QuietGap = "quiet-gap";

    /// <summary>Seconds from the start of a process until it is ready.</summary>
    public const string Start = "start";

    /// <summary>Seconds from the start of a process until it is ready, after a SIGKILL.</summary>
    public const string CrashStart = "crash-start";

    public static Dictionary<string, double> Of(LoadResult result) => new()
    {
        [Rate] = result.Rate,
        [P50] = result.Latencies.Milliseconds(0.5),
        [P99] = result.Latencies.Milliseconds(0.99),
        [P999] = result.Latencies.Milliseconds(0.999),
        [Max] = result.Latencies.Max / 1000.0,
        [Errors] = result.Errors,
    };
}
