using OrleansKv.Client;

namespace OrleansKv.Faults.Together;

/// <summary>A key that many callers increment: together they must get every number up to its value, once.</summary>
internal sealed class Counter(string key, Callers callers)
{
    private readonly HashSet<long> _sums = [];
    private int _unknown;

    public Task IncrementAsync(IKeyValueClient client) => IncrementAsync(name => client.IncrementAsync(name));

    /// <param name="increment">Gets the key, and returns the sum.</param>
    public async Task IncrementAsync(Func<string, Task<long>> increment)
    {
        var sum = await Callers.NotingDoubtAsync(increment(key), () => Interlocked.Increment(ref _unknown));
        lock (_sums) callers.Check(_sums.Add(sum), $"two increments of {key} returned {sum}");
    }

    /// <summary>After the callers have stopped.</summary>
    public async Task VerifyAsync(IKeyValueClient client)
    {
        var value = await client.GetAsync<long>(key);
        callers.Check(
            value >= _sums.Count && value <= _sums.Count + _unknown,
            $"{key} is {value} after {_sums.Count} acknowledged increments and {_unknown} unknown ones");
    }
}
