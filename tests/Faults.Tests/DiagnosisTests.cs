using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>'kv doctor' over real nodes with a faulty disk or clock. Process.Tests has the other findings.</summary>
/// <remarks>docs/troubleshooting.md.</remarks>
public sealed class DiagnosisTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int MiB = 1 << 20;

    private readonly LocalCluster _cluster = new(hasSilos: false, disk: new { });
    private TestDisk? _disk;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _disk?.Free(); // a process that waits for the disk cannot even be killed
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
        _disk?.Dispose();
    }

    [DiskFact]
    public async Task A_disk_that_hangs_or_is_slow_or_nearly_full_is_found()
    {
        _disk = new(400);
        _cluster.C.Data = Path.Combine(_disk.Folder, "C");
        await _cluster.StartAsync();

        _disk.Hang();
        (await _cluster.A.Client.PutAsync("k", "1")).MustBe(201);
        await _cluster.DiagnoseAsync(
            "error: The disk of C hangs: a commit has not completed for ", "Look for errors of the disk with 'dmesg'");
        _disk.GoOn();
        await _cluster.DiagnoseAsync(
            "All 3 nodes serve.", "warning: The disk of C is slow: the longest commit of the last minute took");

        _disk.Fill(30 * MiB);
        await _cluster.DiagnoseAsync("warning: The disk of C has 30.0 MiB left of ", "Free some space");
        _disk.Fill(10 * MiB);
        await _cluster.DiagnoseAsync("warning: C stores no new values: its disk is nearly full");
    }

    [ClockFact]
    public async Task A_clock_that_is_wrong_is_found()
    {
        var clock = new FakeClock(_cluster.B);
        await _cluster.StartAsync();
        await _cluster.AssertHealthyAsync();
        clock.Jump(1);
        await _cluster.DiagnoseAsync(
            "The clock of B is 3,", " s ahead of the clocks of the other nodes: synchronize it");
        clock.Jump(0);
        await _cluster.AssertHealthyAsync();
    }
}
