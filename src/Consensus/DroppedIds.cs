using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// The ids that chosen entries of busy keys have lately dropped (rule R70). With them a node can find out what became
/// of a change that the 16 ids of an entry no longer cover.
/// </summary>
/// <remarks>
/// Thread-safe. In memory only, and evicted first in, first out. What is missing makes an outcome unknown, never wrong.
/// Every accept of a busy key adds to it, so it consists of a few blocks of bytes and gives the collector no work. A
/// block is read from its end: each record has the key, the encoded changes, and then a <see cref="Trailer"/>.
/// </remarks>
public sealed class DroppedIds
{
    /// <summary>
    /// Milliseconds for which a change may be looked for: the .NET client retries for 10 s, and a node adds 6 s to the
    /// age of a repeat.
    /// </summary>
    private const long Recent = 20_000;

    private const int BlockBytes = 128 * 1024;

    /// <summary>4 MiB are kept however old they are.</summary>
    private const int MinBlocks = 32;

    /// <summary>32 MiB: about 800,000 ids of one key, or half as many of different keys.</summary>
    private const int MaxBlocks = 256;

    /// <summary>Has room for the receipt of an ordinary transaction.</summary>
    private const int LongestChange = 512;

    private const int LongestRecord = Limits.KeyBytes + (Limits.AppliedChanges * LongestChange) + 64;

    /// <summary>Oldest first, each with the time of the change that opened it. Also the lock.</summary>
    private readonly List<(ByteWriter Records, long OpenedAt)> _blocks = [];

    /// <summary>Whether the entry has dropped an id so soon that its sender may still be waiting.</summary>
    public static bool IsBusy(Entry entry) =>
        entry.SinceTime != 0 && entry.Applied.LatestTime - entry.SinceTime < Recent;

    /// <summary>
    /// Keeps the ids that an accept drops from a row, if it is of the same term: a proposer sends another accept under
    /// its term only once the last one is chosen (rule R9).
    /// </summary>
    public void Add(Register? row, Request.Accept accept)
    {
        if (row?.Entry is { } entry && accept.Ballot > row.Accepted && accept.Ballot.Term == row.Accepted.Term)
            Add(accept.Key, entry, accept.Entry);
    }

    /// <summary>Keeps the ids that an entry has and a later one lacks.</summary>
    /// <param name="chosen">It must be known to be chosen: otherwise its changes may never have taken effect.</param>
    public void Add(Key key, Entry chosen, Entry later)
    {
        if (later.Since <= chosen.Since || !IsBusy(later)) return;
        var last = Math.Min(later.Since, chosen.Revision);
        lock (_blocks)
        {
            var to = BlockWithRoom(later.Applied.LatestTime);
            var start = to.Length;
            to.Text(key.Text);
            chosen.Applied.WriteUpTo(to, last, LongestChange);
            var trailer = new Trailer(chosen.Since, chosen.SinceTime, last, start);
            to.Raw(MemoryMarshal.AsBytes(new ReadOnlySpan<Trailer>(in trailer)));
        }
    }

    /// <summary>Looks for a change below a horizon, downward, until a revision is missing.</summary>
    /// <param name="known">It is not at a revision up to this one.</param>
    internal Recollection Recall(IdQuery query, long known = 0)
    {
        var (key, id, horizon) = (new ByteWriter(), new ByteWriter(), query.Horizon);
        key.Text(query.Key.Text);
        id.Number(query.Id.High);
        id.Number(query.Id.Low);
        // The proposer and the replica both add records, so one pass may meet them out of order.
        for (var before = long.MaxValue; horizon.Revision < before;)
        {
            before = horizon.Revision;
            // The writer of the replica waits for the lock, so it is released after each block. If one is evicted
            // meanwhile, another is searched twice.
            for (var block = MaxBlocks - 1; block >= 0 && !IsDone(); block--)
                lock (_blocks)
                    if (block < _blocks.Count && Search(_blocks[block].Records.Written) is { } found)
                        return new(found.Result ?? (WriteResult)OutcomeTable.Forgotten, horizon);
        }
        return new(null, horizon);

        bool IsDone() => horizon.Covers(query.Mark) || horizon.Revision <= known;

        AppliedChange? Search(ReadOnlySpan<byte> rest)
        {
            while (!rest.IsEmpty && !IsDone())
            {
                var trailer = MemoryMarshal.Read<Trailer>(rest[^Unsafe.SizeOf<Trailer>()..]);
                var record = rest[trailer.Start..^Unsafe.SizeOf<Trailer>()];
                rest = rest[..trailer.Start];
                if (trailer.Since >= horizon.Revision || trailer.Last < horizon.Revision) continue;
                if (!record.StartsWith(key.Written)) continue;
                if (record.IndexOf(id.Written) >= 0 && AppliedChanges.Find(record[key.Length..], query.Id) is { } change
                    && change.IsOf(query.Id, query.Fingerprint))
                    return change;
                horizon = new(trailer.Since, new(trailer.SinceTime));
            }
            return null;
        }
    }

    private ByteWriter BlockWithRoom(long now)
    {
        if (_blocks is [.., var (newest, _)] && newest.Length + LongestRecord <= BlockBytes) return newest;
        ByteWriter? block = null;
        while (_blocks.Count >= MaxBlocks || (_blocks.Count >= MinBlocks && now - _blocks[1].OpenedAt > Recent))
        {
            (block = _blocks[0].Records).Clear();
            _blocks.RemoveAt(0);
        }
        _blocks.Add((block ??= new(BlockBytes), now));
        return block;
    }

    /// <summary>The record has all changes above <paramref name="Since"/>, up to <paramref name="Last"/>.</summary>
    /// <param name="SinceTime">The latest time of the changes before them.</param>
    /// <param name="Start">Where the record begins in its block.</param>
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Trailer(long Since, long SinceTime, long Last, int Start);
}

/// <summary>Asks whether a change is among the dropped ids of its key.</summary>
/// <param name="Mark">If it was applied, it was recorded with this time or a later one.</param>
/// <param name="Horizon">It is not among the changes that this covers.</param>
internal sealed record IdQuery(Key Key, OperationId Id, uint Fingerprint, UnixTime Mark, IdHorizon Horizon);

/// <param name="Result">Of the change; null if it was not found.</param>
/// <param name="Horizon">If it was not found, it is not among the changes that this covers.</param>
internal sealed record Recollection(WriteResult? Result, IdHorizon Horizon);
