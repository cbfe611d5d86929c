using System.Runtime.InteropServices;

namespace OrleansKv.Engine;

/// <summary>
/// Tracks how much of a budget each holder is using. A holder that uses nothing takes no memory. Not thread-safe.
/// </summary>
internal sealed class Holdings<T>
    where T : notnull
{
    private readonly Dictionary<T, long> _held = [];

    public int Holders => _held.Count;

    public long Of(T holder) => _held.GetValueOrDefault(holder);

    /// <summary>Adjusts the amount that a holder has.</summary>
    /// <param name="amount">Positive to take from the budget, negative to give back.</param>
    public void Add(T holder, long amount)
    {
        ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(_held, holder, out _);
        held += amount;
        if (held == 0) _held.Remove(holder);
    }
}
