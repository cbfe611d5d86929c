
namespace OrleansKv.Faults;

/// <summary>
/// Moves the wall clock of one running process: libfaketime reads the offset from a file. The monotonic clock, by
/// which waits are measured, is not affected, as on a machine whose clock is set.
/// </summary>
internal sealed class FakeClock
{
    private readonly string _file;

    public FakeClock(Node node) : this(node.Environment)
    {
    }

    /// <param name="environment">The variables of the processes that are to have this clock.</param>
    public FakeClock(Dictionary<string, string> environment)
    {
        _file = Path.Combine(Reaper.Folder, $"clock-{Guid.NewGuid():N}");
        Jump(0);
        environment["LD_PRELOAD"] = Library!;
        environment["FAKETIME_TIMESTAMP_FILE"] = _file;
        environment["FAKETIME_CACHE_DURATION"] = "1"; // seconds between two looks at the file
        environment["FAKETIME_DONT_FAKE_MONOTONIC"] = "1";
        environment["DONT_FAKE_MONOTONIC"] = "1"; // its name in older versions
        // With this workaround, every timed wait of a thread ends at once: the node would spin on all processors.
        environment["FAKETIME_FORCE_MONOTONIC_FIX"] = "0";
    }

    public static string? Missing { get; } =
        Library is null ? "libfaketime is missing (package faketime)" : null;

    private static string? Library => Directory.Exists("/usr/lib")
        ? Directory.EnumerateDirectories("/usr/lib", "*-linux-gnu")
            .Select(folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1"))
            .FirstOrDefault(File.Exists)
        : null;

    public void Jump(int hours) => Jump(TimeSpan.FromHours(hours));

    public void JumpToYear(int year) => Jump(new DateTime(year, 1, 1, 0, 0, 10, DateTimeKind.Utc) - DateTime.UtcNow);

    /// <param name="error">How far the clock is ahead from now on.</param>
    public void Jump(TimeSpan error)
    {
        // Never partially written: the process may read it at any time.
        File.WriteAllText($"{_file}.new", $"{(long)error.TotalSeconds:+0;-0;+0}\n");
        File.Move($"{_file}.new", _file, overwrite: true);
    }
}
