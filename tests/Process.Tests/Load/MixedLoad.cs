using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>
/// Clients at every node that read, write, compare and set, touch, increment and delete the same few keys, and let some
/// values expire.
/// </summary>
internal sealed class MixedLoad
{
    private const int ClientsPerNode = 2;

    private readonly Slot[] _slots;
    private readonly int[] _ttlSeconds;
    private readonly Task _running;
    private volatile bool _stopping;

    /// <param name="name">The first part of the names of its keys: no other load may have used it.</param>
    /// <param name="expires">False for nodes of 0.8 or earlier, whose expiries can delete a later value.</param>
    public MixedLoad(IEnumerable<Node> nodes, int seed, string name = "mixed", bool expires = true)
    {
        _ttlSeconds = expires ? [0, 0, 1, 3600] : [0];
        _slots = [.. Enumerable.Range(0, 4).Select(number => new Slot($"{name}/{number}"))];
        _running = Task.WhenAll(nodes
            .SelectMany(node => Enumerable.Repeat(node.Client, ClientsPerNode))
            .Select((client, i) => Task.Run(() => RunAsync(client, new(seed + i)))));
    }

    public Recorder Recorder { get; } = new();

    public Task GoOnAsync(int operations, TimeSpan time)
    {
        var (until, since) = (Recorder.Count + operations, Stopwatch.GetTimestamp());
        return Poll.UntilAsync(
            $"{operations} more operations end",
            () => Recorder.Count >= until && Stopwatch.GetElapsedTime(since) >= time,
            Poll.Patience);
    }

    public Task StopAsync()
    {
        _stopping = true;
        return _running;
    }

    private async Task RunAsync(NodeClient client, Random random)
    {
        using var breath = new PeriodicTimer(Load.Pause);
        var revision = 0L;
        while (!_stopping)
        {
            var slot = _slots[random.Next(_slots.Length)];
            var key = slot.NextKey();
            var ttl = _ttlSeconds[random.Next(_ttlSeconds.Length)];
            var answer = random.Next(13) switch
            {
                < 4 => await Recorder.GetAsync(client, key),
                < 7 => await Recorder.PutAsync(client, key, ttl: ttl),
                < 9 => await Recorder.PutAsync(client, key, revision, ttl),
                < 10 => await Recorder.TouchAsync(client, key, ttl),
                < 12 => await Recorder.IncrementAsync(client, key, ttl),
                _ => await Recorder.DeleteAsync(client, key),
            };
            revision = answer.Revision ?? revision;
            if (answer.IsUnknown) slot.NoteUnknown();
            await breath.WaitForNextTickAsync();
        }
    }

    /// <summary>
    /// A key for a while: the checker takes 128 operations, and each unknown one may double its work.
    /// </summary>
    private sealed class Slot(string prefix)
    {
        private const int MostOperations = 90;
        private const int MostUnknown = 4;

        private readonly Lock _gate = new();
        private int _generation;
        private int _operations;
        private int _unknown;

        public string NextKey()
        {
            lock (_gate)
            {
                if (++_operations > MostOperations || _unknown >= MostUnknown)
                    (_generation, _operations, _unknown) = (_generation + 1, 1, 0);
                return $"{prefix}/{_generation}";
            }
        }

        public void NoteUnknown()
        {
            lock (_gate) _unknown++;
        }
    }
}
