namespace OrleansKv.Runner.Systems;

/// <summary>Imitates a cloud disk: every fdatasync of a server takes longer. It needs cc and strace.</summary>
/// <param name="ThroughLibc">The <see cref="Cluster.Wrapper"/> of a server that calls the C library.</param>
internal sealed record SlowSyncs(string ThroughLibc)
{
    public const int Microseconds = 2000;

    /// <summary>
    /// The command prefix that slows the syncs of a Go program, which calls the kernel itself. It costs a little more
    /// than the way through libc; .NET would lose half its rate.
    /// </summary>
    public static readonly string ThroughKernel = "strace -D -f -qq --seccomp-bpf -o /dev/null -e trace=fdatasync "
        + $"-e inject=fdatasync:delay_exit={Microseconds}";

    public static async Task<SlowSyncs> BuildAsync(string home)
    {
        var path = Path.Combine(home, "slow-syncs");
        await File.WriteAllTextAsync($"{path}.c", $$"""
            #include <sys/syscall.h>
            #include <unistd.h>
            int fdatasync(int file) { usleep({{Microseconds}}); return syscall(SYS_fdatasync, file); }
            """);
        await Server.RunAsync($"cc -shared -fPIC -o '{path}.so' '{path}.c'", $"{path}.log");
        await Server.RunAsync("strace -V", $"{path}.log");
        return new($"env LD_PRELOAD='{path}.so'");
    }
}
