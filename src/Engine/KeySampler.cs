namespace OrleansKv.Engine;

/// <summary>Finds the keys that clients use most at this node, from a random sample of their calls.</summary>
internal sealed class KeySampler(TimeProvider time, Random random)
{
    /// <summary>
    /// The sampling rate: one in this many calls is recorded. The others cost a random number, and write no shared
    /// memory.
    /// </summary>
    private const int OneIn = 16;

    /// <summary>
    /// How many of the newest samples are kept. A key that has 1% of the calls is among them about 20 times.
    /// </summary>
    private const int Kept = 2048;

    /// <summary>
    /// The number of samples that a key needs to be reported as busy. Any key is sampled once or twice by chance.
    /// </summary>
    private const int FewestSamples = 3;

    /// <summary>
    /// The sample count up to which the ranking is not cached, because computing it costs less than a read.
    /// </summary>
    private const int FewSamples = 64;

    private const int Shown = 10;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<Sample> _samples = [];

    /// <summary>
    /// The cached ranking. Every client polls the status, and ranking a full sample takes as long as ten reads.
    /// </summary>
    private volatile Ranking? _last;

    /// <summary>Counts a call on a key, if it is picked for the sample.</summary>
    /// <param name="stored">The key, including the prefix of its application.</param>
    public void Record(Key stored, bool isWrite)
    {
        if (random.Next(OneIn) != 0) return;
        lock (_gate)
        {
            if (_samples.Count == Kept) _samples.Dequeue();
            _samples.Enqueue(new(stored, isWrite, time.GetTimestamp()));
        }
    }

    /// <summary>Returns the busiest keys, with their estimated reads and writes per second.</summary>
    /// <returns>Null unless the grant is an admin's: the names of keys may be secrets.</returns>
    public IReadOnlyList<BusyKey>? Busiest(Grant grant)
    {
        if (!grant.Allows(new(Role.Admin, ""))) return null;
        if (_last is { } last && time.GetElapsedTime(last.At) < Window / 10) return last.Keys;
        Sample[] recent;
        lock (_gate)
        {
            while (_samples.TryPeek(out var oldest) && time.GetElapsedTime(oldest.At) > Window) _samples.Dequeue();
            recent = [.. _samples];
        }
        var covered = recent.Length == Kept ? time.GetElapsedTime(recent[0].At) : Window;
        var rate = OneIn / Math.Max(covered.TotalSeconds, 0.001);
        BusyKey[] busiest =
        [
            .. from key in recent.CountBy(sample => sample.Key).OrderByDescending(key => key.Value).Take(Shown)
               where key.Value >= FewestSamples
               let writes = recent.Count(sample => sample.IsWrite && sample.Key == key.Key)
               select new BusyKey(
                   Applications.Plain(key.Key).Text, Applications.NameOf(key.Key),
                   Math.Round((key.Value - writes) * rate), Math.Round(writes * rate)),
        ];
        if (recent.Length > FewSamples) _last = new(busiest, time.GetTimestamp());
        return busiest;
    }

    private readonly record struct Sample(Key Key, bool IsWrite, long At);

    private sealed record Ranking(BusyKey[] Keys, long At);
}
