using Microsoft.Extensions.Time.Testing;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Integrity;

/// <remarks>docs/storage.md, The scrub.</remarks>
[Tier(2)]
public sealed class ScrubberTests : IAsyncDisposable
{
    private const int Rows = 2000;
    private const long Rate = 1 << 20;

    private readonly TempFolder _folder = new();
    private readonly Bench _bench = new();
    private readonly NotedLog _log = new();
    private readonly List<Exception> _fatal = [];
    private readonly CancellationTokenSource _stop = new();
    private RocksStore _store;
    private Scrubber _scrubber;
    private Task _running = Task.CompletedTask;

    public ScrubberTests()
    {
        using (var store = Open())
        {
            store.PutAll(Samples.Keys(Rows), 1, new string('x', 1000));
            store.Flush();
        }
        _store = Open();
        _scrubber = Make();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.Soon();
        _store.Dispose();
        _stop.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_pass_begins_ten_minutes_after_the_start_and_once_a_day_at_the_rate_that_was_set()
    {
        Start();
        Assert.Equal(new(null, null, null, null, null), _scrubber.Status);
        var start = _bench.Time.GetUtcNow();
        await PassUntilAsync("it begins", () => _scrubber.Status.Progress is not null, TimeSpan.FromSeconds(10));
        Assert.True(_bench.Time.GetUtcNow() - start >= Scrubber.FirstPause);
        await PassUntilAsync("it ends", () => _scrubber.Status.LastEnd is not null, TimeSpan.FromMilliseconds(20));
        var status = _scrubber.Status;
        Assert.Equal((null, Rows, null), (status.Progress, status.LastKeys, status.LastProblem));
        Assert.True(status.LastSeconds >= 2.0, $"{status}"); // two MB, and what the changes take
        Assert.Contains($"has scrubbed its disk: {Rows} keys", Assert.Single(_log.Lines), StringComparison.Ordinal);

        await PassUntilAsync(
            "the next one ends", () => _scrubber.Status.LastEnd != status.LastEnd, TimeSpan.FromHours(1));
        Assert.True(_scrubber.Status.LastEnd - start >= Scrubber.Interval + Scrubber.FirstPause);
        Assert.Empty(_fatal);
    }

    [Fact]
    public async Task A_flipped_bit_ends_the_node_and_its_vote()
    {
        var file = Directory.GetFiles(_folder.Database, "*.sst").MaxBy(file => new FileInfo(file).Length)!;
        Damage.Flip(file, new FileInfo(file).Length / 2, bit: 3);
        Start();
        await PassUntilAsync("it is found", () => _scrubber.Status.LastEnd is not null, TimeSpan.FromSeconds(10));
        var found = Assert.IsType<StoreException>(Assert.Single(_fatal));
        Assert.Equal((found.Message, found.Message), (_scrubber.Status.LastProblem, _store.Loss));
        await PassUntilAsync("it is not repeated", () => _running.IsCompleted, TimeSpan.FromMinutes(10));
        _store.Dispose();
        _store = Open();
        Assert.Contains("is damaged", _store.Loss, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pass_that_cannot_be_made_is_repeated_after_an_hour_and_costs_no_vote()
    {
        File.WriteAllText(StoreFolder.ScrubIn(_folder.Path), "in the way");
        Start();
        await PassUntilAsync("it fails", () => _scrubber.Status.LastProblem is not null, TimeSpan.FromSeconds(10));
        Assert.Contains("could not complete a scrub", Assert.Single(_log.Lines), StringComparison.Ordinal);
        File.Delete(StoreFolder.ScrubIn(_folder.Path));
        var failed = _scrubber.Status.LastEnd;
        await PassUntilAsync("it succeeds", () => _scrubber.Status.LastKeys == Rows, TimeSpan.FromMinutes(2));
        Assert.True(_bench.Time.GetUtcNow() - failed >= Scrubber.ShortPause);
        Assert.Equal((null, null), (_scrubber.Status.LastProblem, _store.Loss));
        Assert.Empty(_fatal);
    }

    [Fact]
    public async Task A_pass_ends_early_while_its_files_keep_a_full_disk_full()
    {
        _store.PutAll(Samples.Keys(Rows), 2, new string('y', 1000));
        _store.Put(Samples.Key(0), Samples.Accepted(3, Noise.Json(750_000))); // dwarfs the files that a start adds
        _store.Dispose();
        _store = Open(); // which flushes the commits
        // The log does not count, because it takes less space under a quota.
        var quota = (_store.DiskBytes - _folder.Segments.Sum(segment => new FileInfo(segment).Length)) * 9 / 10;
        _store.Dispose();
        // A clock that stands still: the store does not return the space by itself.
        _store = Open(new() { QuotaBytes = quota, Time = new FakeTimeProvider() });
        _scrubber = Make();
        Assert.Equal(DiskRoom.Low, _store.Room);
        Start();
        await PassUntilAsync("it ends", () => _scrubber.Status.LastEnd is not null, TimeSpan.FromSeconds(10));
        Assert.Contains("nearly full", _scrubber.Status.LastProblem, StringComparison.Ordinal);
        Assert.InRange(_scrubber.Status.LastKeys!.Value, 1, Rows - 1);
        Assert.Null(_store.Loss);
    }

    private void Start() => _running = _scrubber.RunAsync(_stop.Token);

    private Scrubber Make() => new(_store, _bench.Self, _bench.Clock, Rate, _log, _fatal.Add);

    private RocksStore Open(StoreOptions? options = null) =>
        RocksStore.Open(_folder.Path, Samples.A, options ?? new() { CacheBytes = 0 });

    /// <summary>Moves the clock until something is so.</summary>
    private Task PassUntilAsync(string what, Func<bool> holds, TimeSpan step) => Poll.UntilAsync(what, () =>
    {
        if (holds()) return true;
        _bench.Time.Advance(step);
        return false;
    });
}
