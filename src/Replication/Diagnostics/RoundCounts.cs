using System.Diagnostics.Metrics;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Diagnostics;

/// <summary>
/// Counts this node's round trips to the replicas by kind, and its gets by whether the key's grain answered.
/// </summary>
internal sealed class RoundCounts
{
    private const string Kind = "orleanskv.round";

    private static readonly KeyValuePair<string, object?>[] Kinds =
        [new(Kind, "read"), new(Kind, "prepare"), new(Kind, "accept"), new(Kind, "confirm")];

    private readonly long[] _counts = new long[Kinds.Length];
    private long _grainGets;
    private long _majorityGets;

    internal void CountGet(bool isByGrain) => Interlocked.Increment(ref isByGrain ? ref _grainGets : ref _majorityGets);

    internal IEnumerable<Measurement<long>> ReadGets() =>
    [
        new(Volatile.Read(ref _grainGets), new KeyValuePair<string, object?>("path", "grain")),
        new(Volatile.Read(ref _majorityGets), new KeyValuePair<string, object?>("path", "majority")),
    ];

    internal void Count(Request request)
    {
        var kind = request switch
        {
            Request.Prepare => 1,
            Request.Accept => 2,
            Request.Confirm => 3,
            _ => 0,
        };
        Interlocked.Increment(ref _counts[kind]);
    }

    internal IEnumerable<Measurement<long>> Read()
    {
        for (var kind = 0; kind < Kinds.Length; kind++)
            yield return new(Volatile.Read(ref _counts[kind]), Kinds[kind]);
    }
}
