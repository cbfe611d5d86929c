namespace OrleansKv.Faults;

/// <summary>Delays every read of a node's database files, through a library that its next start preloads.</summary>
internal sealed class SlowReads
{
    /// <summary>The delay in milliseconds is the length of a file, so that it can change while a read waits.</summary>
    private const string Source = """
        #define _GNU_SOURCE
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/stat.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        ssize_t pread64(int file, void *buffer, size_t bytes, off64_t offset) {
            char link[32], path[512] = "";
            struct stat delay;
            sprintf(link, "/proc/self/fd/%d", file);
            if (readlink(link, path, sizeof path - 1) > 0 && (strstr(path, ".sst") || strstr(path, ".blob")))
                for (long ms = 0; stat(getenv("READ_DELAY_FILE"), &delay) == 0 && ms < delay.st_size; ms += 10)
                    usleep(10000);
            return syscall(SYS_pread64, file, buffer, bytes, offset);
        }

        ssize_t pread(int file, void *buffer, size_t bytes, off_t offset) {
            return pread64(file, buffer, bytes, offset);
        }
        """;

    private readonly string _delayFile;

    public SlowReads(Node node, string folder)
    {
        var name = Path.Combine(folder, $"slow-reads-{node.Name}");
        File.WriteAllText($"{name}.c", Source);
        Tool.Run("cc", "-shared", "-fPIC", "-o", $"{name}.so", $"{name}.c");
        _delayFile = $"{name}.delay";
        node.Environment["LD_PRELOAD"] = $"{name}.so";
        node.Environment["READ_DELAY_FILE"] = _delayFile;
    }

    /// <summary>Why reads cannot be delayed here; null if they can.</summary>
    public static string? Missing =>
        OperatingSystem.IsLinux() && Tool.Exists("cc") ? null : "it needs Linux and a C compiler";

    /// <param name="milliseconds">A multiple of 10.</param>
    public void Delay(int milliseconds)
    {
        using var file = File.OpenWrite(_delayFile);
        file.SetLength(milliseconds);
    }
}
