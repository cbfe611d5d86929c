using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using OrleansKv.Consensus;
using OrleansKv.Load;
using OrleansKv.Storage;

namespace OrleansKv.Micro;

/// <summary>
/// Commits to one store for a while, with keys drawn uniformly: processor time and written bytes of a row, and how long
/// commits took. Its folder is below the current one.
/// </summary>
internal sealed class StoreLoad(int keys, int rows, int bytes) : IDisposable
{
    private const int Rounds = 3;
    private const int LoadedBytes = 1024 * 1024; // of one batch
    private const double SlowMilliseconds = 5;

    private readonly string _folder = Path.Combine(Environment.CurrentDirectory, $"store-{Guid.NewGuid():N}");
    private readonly Random _random = new(1);
    private readonly byte[] _value = RandomNumberGenerator.GetBytes(bytes);
    private RocksStore? _store;
    private long _counter;

    /// <param name="arguments">Keys, rows of a commit, bytes of a value, seconds.</param>
    public static void Run(IReadOnlyList<string> arguments)
    {
        int Number(int index, int other) =>
            index < arguments.Count ? int.Parse(arguments[index], CultureInfo.InvariantCulture) : other;
        using var load = new StoreLoad(Number(0, 1_000), Number(1, 12), Number(2, 280));
        load.Fill();
        for (var round = 0; round < Rounds; round++) load.Measure(TimeSpan.FromSeconds(Number(3, 5)));
    }

    public void Dispose()
    {
        _store?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void Fill()
    {
        _store = RocksStore.Open(_folder, Samples.Node);
        foreach (var some in Enumerable.Range(0, keys).Chunk(Math.Max(1, LoadedBytes / bytes))) Commit(some);
    }

    private void Measure(TimeSpan duration)
    {
        using var process = Process.GetCurrentProcess();
        var (processor, written) = (process.TotalProcessorTime, Disks.WrittenBytes);
        var commits = new List<double>();
        var collections = new List<double>();
        for (var begin = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begin) < duration;)
        {
            var batch = Draw();
            var (commit, paused) = (Stopwatch.GetTimestamp(), GC.GetTotalPauseDuration());
            Commit(batch);
            var pause = (GC.GetTotalPauseDuration() - paused).TotalMilliseconds;
            commits.Add(Stopwatch.GetElapsedTime(commit).TotalMilliseconds - pause);
            if (pause > 0) collections.Add(pause);
        }
        process.Refresh();
        var all = (double)commits.Count * rows;
        var cost = (process.TotalProcessorTime - processor).TotalMicroseconds / all;
        var size = (Disks.WrittenBytes - written) / all;
        commits.Sort();
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{all / duration.TotalSeconds:f0} rows/s, {cost:f1} us of processor time and {size:f0} bytes written each;"
            + $" commit p50 {Quantile(commits, 0.5):f2}, p99 {Quantile(commits, 0.99):f1}, longest {commits[^1]:f1} ms,"
            + $" {commits.Count(x => x > SlowMilliseconds)} of {commits.Count} over {SlowMilliseconds:f0} ms,"
            + $" without {collections.Count} garbage collections of up to {collections.DefaultIfEmpty().Max():f0} ms;"
            + $" {process.WorkingSet64 >> 20} MiB resident, {_store!.DiskBytes >> 20} MiB on disk"));
    }

    private static double Quantile(List<double> sorted, double q) => sorted[(int)(sorted.Count * q)];

    private HashSet<int> Draw()
    {
        var batch = new HashSet<int>();
        while (batch.Count < Math.Min(rows, keys)) batch.Add(_random.Next(keys));
        return batch;
    }

    private void Commit(IEnumerable<int> some)
    {
        var batch = new StoreBatch();
        foreach (var key in some)
        {
            var ballot = new Ballot(++_counter, Samples.Node, 1, 1);
            var value = new Value((byte[])_value.Clone(), Value.Binary);
            var entry = new Entry(1, _counter, value, 0, 0, AppliedChanges.None);
            batch.Rows[Samples.Key((int)(key * 2_654_435_761 % 1_000_000_007))] = new(ballot, ballot, entry);
        }
        _store!.Commit(batch);
    }
}
