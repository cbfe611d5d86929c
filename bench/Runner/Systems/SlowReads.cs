namespace OrleansKv.Runner.Systems;

/// <summary>Imitates a slow disk: each read of a RocksDB table or blob file takes longer. It needs cc.</summary>
/// <param name="path">The path of the library and its other files, without an extension.</param>
internal sealed class SlowReads(string path)
{
    /// <summary>The library maps a control file, so that the delay can change while the servers run.</summary>
    private const string Source = """
        #include <fcntl.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/mman.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        static volatile struct { int process, microseconds; } *control;

        __attribute__((constructor)) static void map_control(void) {
            int file = open(getenv("SLOW_READS_CONTROL"), O_RDONLY);
            control = mmap(NULL, sizeof *control, PROT_READ, MAP_SHARED, file, 0);
            if (control == MAP_FAILED) abort();
            close(file);
        }

        static int holds_rows(int file) {
            char link[32], name[4096] = "";
            snprintf(link, sizeof link, "/proc/self/fd/%d", file);
            char *extension = readlink(link, name, sizeof name - 1) > 0 ? strrchr(name, '.') : NULL;
            return extension && (!strcmp(extension, ".sst") || !strcmp(extension, ".blob"));
        }

        ssize_t pread(int file, void *buffer, size_t count, off_t offset) {
            int delay = control ? control->microseconds : 0;
            if (delay && (!control->process || control->process == getpid()) && holds_rows(file)) usleep(delay);
            return syscall(SYS_pread64, file, buffer, count, offset);
        }

        ssize_t pread64(int, void *, size_t, off_t) __attribute__((alias("pread")));
        """;

    /// <summary>The <see cref="Cluster.Wrapper"/> of servers whose reads can be delayed.</summary>
    public string Wrapper => $"env LD_PRELOAD='{path}.so' SLOW_READS_CONTROL='{path}.control'";

    public static async Task<SlowReads> BuildAsync(string home)
    {
        var path = Path.Combine(home, "slow-reads");
        await File.WriteAllTextAsync($"{path}.c", Source);
        await Server.RunAsync($"cc -shared -fPIC -o '{path}.so' '{path}.c'", $"{path}.log");
        var reads = new SlowReads(path);
        reads.SetDelay(0, null);
        return reads;
    }

    /// <summary>Delays reads until the token is canceled.</summary>
    /// <param name="server">Null: all servers.</param>
    public async Task DelayAsync(int milliseconds, Server? server, CancellationToken end)
    {
        SetDelay(milliseconds, server);
        await Task.Delay(Timeout.Infinite, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        SetDelay(0, null);
    }

    private void SetDelay(int milliseconds, Server? server)
    {
        // The file is not truncated: a server that read its mapping in that moment would crash.
        using var control = new BinaryWriter(File.OpenWrite($"{path}.control"));
        control.Write(server?.Id ?? 0);
        control.Write(milliseconds * 1000);
    }
}
