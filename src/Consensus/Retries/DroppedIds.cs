using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// Remembers the operation ids that were recently pushed out of the chosen entries of busy keys (rule R70). An entry
/// keeps only its last 16 ids; this lets a node find the outcome of an older change.
/// </summary>
/// <remarks>
/// Thread-safe. In memory only, and evicted first in, first out. What is missing makes an outcome unknown, never wrong.
/// Every accept of a busy key adds to it, so it consists of a few blocks of bytes and gives the collector no work. A
/// block is read from its end: each record has the key, the encoded changes, and then a <see cref="Trailer"/>.
/// </remarks>
internal sealed class DroppedIds
{
    /// <summary>
    /// Milliseconds for which a change may be looked for: the .NET client retries for 10 s, and a node adds 6 s to the
    /// age of a retry.
    /// </summary>
    private const long Recent = 20_000;

    private const int BlockBytes = 128 * 1024;

    /// <summary>The blocks that are kept however old they are: 4 MiB.</summary>
    private const int MinBlocks = 32;

    /// <summary>
    /// The most blocks that are kept. They take 32 MiB, and hold about 800,000 ids of one key, or half as many of
    /// different keys.
    /// </summary>
    private const int MaxBlocks = 256;

    /// <summary>
    /// How many consecutive blocks share a Bloom filter. Every first attempt on a busy key misses in all filters, and
    /// each probe is a CPU cache miss.
    /// </summary>
    private const int BlocksPerFilter = 16;

    /// <summary>The most bytes kept for one change: enough for the results of an ordinary transaction.</summary>
    private const int LongestChange = 512;

    private const int LongestRecord = Limits.KeyBytes + (Limits.AppliedChanges * LongestChange) + 64;

    /// <summary>The blocks of records, oldest first. Also the lock for their contents.</summary>
    private readonly List<Block> _blocks = [];

    /// <summary>
    /// Whether the key changes so fast that its entry drops the ids of changes whose senders may still be waiting.
    /// </summary>
    public static bool IsBusy(Entry entry) =>
        entry.SinceTime != 0 && entry.Applied.LatestTime - entry.SinceTime < Recent;

    /// <summary>
    /// Remembers the operation ids that an accept drops from a row, if both are of the same term. The row is then known
    /// to be chosen, because a proposer waits for that before its next accept (rule R9).
    /// </summary>
    public void Add(Register? row, Request.Accept accept)
    {
        if (row?.Entry is { } entry && accept.Ballot > row.Accepted && accept.Ballot.Term == row.Accepted.Term)
            Add(accept.Key, entry, accept.Entry);
    }

    /// <summary>Keeps the ids that an entry has and a later one lacks.</summary>
    /// <param name="chosen">
    /// The earlier entry. It must be known to be chosen, or its changes may never have taken effect.
    /// </param>
    public void Add(Key key, Entry chosen, Entry later)
    {
        if (later.Since <= chosen.Since || !IsBusy(later)) return;
        var last = Math.Min(later.Since, chosen.Revision);
        lock (_blocks)
        {
            var (to, ids, _, _) = BlockWithRoom(later.Applied.LatestTime);
            var start = to.Length;
            to.Text(key.Text);
            chosen.Applied.WriteUpTo(to, last, LongestChange, ids);
            var trailer = new Trailer(chosen.Since, chosen.SinceTime, last, start, (int)chosen.Epoch);
            to.Raw(MemoryMarshal.AsBytes(new ReadOnlySpan<Trailer>(in trailer)));
        }
    }

    /// <summary>
    /// Searches the dropped ids of the current clear epoch for a change whose id came from its client (rule R125).
    /// Unlike with <see cref="Recall"/>, a miss does not prove that the change was not applied.
    /// </summary>
    /// <param name="chosen">The entry of the key, which lacks the id.</param>
    /// <returns>The result of the earlier attempt; null if none is found.</returns>
    internal Outcome? Find(Key key, ChangeAttempt attempt, Entry chosen)
    {
        var change = attempt.Change;
        if (!change.Id.IsFromClient || chosen.SinceTime == 0) return null;
        lock (_blocks)
            for (var index = _blocks.Count - 1; index >= 0; index--)
            {
                var block = _blocks[index];
                if (!block.Ids.MayHave(change.Id)) index -= block.EarlierSharers;
                else if (FindIn(block.Records.Written, key, chosen.Epoch, change) is { } found)
                    return IsReused(found) ? null : found.Result ?? Outcome.Forgotten;
            }
        return null;

        // A quiet store keeps its ids for days, and a program may use the same ones again in its next run.
        bool IsReused(AppliedChange found) =>
            !change.IsRetry && attempt.LastSentBy.Milliseconds - found.SentBy > RetryNote.Window;
    }

    /// <summary>
    /// Searches the dropped ids of a key for a change, from newer to older revisions, until there is a gap.
    /// </summary>
    /// <param name="known">The revision up to which the change is already known to be absent.</param>
    internal Recollection Recall(IdQuery query, long known = 0)
    {
        var ((key, id), horizon) = (Encoded(query.Key, query.Id), query.Horizon);
        // The proposer and the replica both add records, so one pass may meet them out of order.
        for (var before = long.MaxValue; horizon.Revision < before;)
        {
            before = horizon.Revision;
            // The writer of the replica waits for the lock, so it is released after each block. If one is evicted
            // meanwhile, another is searched twice.
            for (var block = MaxBlocks - 1; block >= 0 && !IsDone(); block--)
                lock (_blocks)
                    if (block < _blocks.Count && Search(_blocks[block].Records.Written) is { } found)
                        return new(found.Result ?? Outcome.Forgotten, horizon);
        }
        return new(null, horizon);

        bool IsDone() => horizon.Covers(query.Mark) || horizon.Revision <= known;

        AppliedChange? Search(ReadOnlySpan<byte> rest)
        {
            while (!rest.IsEmpty && !IsDone())
            {
                var record = TakeLast(ref rest, out var trailer);

                // Only a record that adjoins the searched revisions counts: the change could be in a gap.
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

    private static (ByteWriter Key, ByteWriter Id) Encoded(Key key, OperationId id)
    {
        var name = new ByteWriter();
        var numbers = new ByteWriter();
        name.Text(key.Text);
        numbers.Number(id.High);
        numbers.Number(id.Low);
        return (name, numbers);
    }

    private static ReadOnlySpan<byte> TakeLast(scoped ref ReadOnlySpan<byte> records, out Trailer trailer)
    {
        trailer = MemoryMarshal.Read<Trailer>(records[^Unsafe.SizeOf<Trailer>()..]);
        var record = records[trailer.Start..^Unsafe.SizeOf<Trailer>()];
        records = records[..trailer.Start];
        return record;
    }

    private static AppliedChange? FindIn(ReadOnlySpan<byte> records, Key of, long epoch, Change change)
    {
        var (key, id) = Encoded(of, change.Id);
        for (var first = records.IndexOf(id.Written); first >= 0 && first < records.Length;)
            if (TakeLast(ref records, out var trailer) is var record && trailer.Epoch == (int)epoch
                && record.StartsWith(key.Written)
                && AppliedChanges.Find(record[key.Length..], change.Id) is { } found && change.IsRequestOf(found))
                return found;
        return null;
    }

    private Block BlockWithRoom(long now)
    {
        if (_blocks is [.., var newest] && newest.Records.Length + LongestRecord <= BlockBytes) return newest;
        Block? evicted = null;
        while (_blocks.Count >= MaxBlocks || (_blocks.Count >= MinBlocks && now - _blocks[1].OpenedAt > Recent))
        {
            evicted = _blocks[0];
            _blocks.RemoveAt(0);
        }
        evicted?.Records.Clear();
        var records = evicted?.Records ?? new(BlockBytes);
        _blocks.Add(_blocks is [.., { EarlierSharers: < BlocksPerFilter - 1 } last]
            ? new(records, last.Ids, last.EarlierSharers + 1, now)
            : new(records, new(), 0, now));
        return _blocks[^1];
    }

    /// <summary>A buffer of records.</summary>
    /// <param name="Ids">A Bloom filter of the ids in this block and in the neighbors that share the filter.</param>
    /// <param name="EarlierSharers">How many preceding blocks share the filter, including evicted ones.</param>
    /// <param name="OpenedAt">The time of the change that opened the block.</param>
    private sealed record Block(ByteWriter Records, IdFilter Ids, int EarlierSharers, long OpenedAt);

    /// <summary>
    /// The end of a record. The record has all changes above <paramref name="Since"/>, up to <paramref name="Last"/>.
    /// </summary>
    /// <param name="SinceTime">The latest time of the changes before them.</param>
    /// <param name="Start">Where the record begins in its block.</param>
    /// <param name="Epoch">The low bits of the clear epoch.</param>
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Trailer(long Since, long SinceTime, long Last, int Start, int Epoch);
}

/// <summary>Asks whether a change is among the dropped ids of its key.</summary>
/// <param name="Mark">
/// The earliest time with which the change can have been recorded, and so how far back to search: a retry's
/// <see cref="Change.FirstSentAfter"/>, or the <see cref="Fence.Mark"/> of one dispatch.
/// </param>
/// <param name="Horizon">How far back the key's changes have already been searched.</param>
internal sealed record IdQuery(Key Key, OperationId Id, uint Fingerprint, UnixTime Mark, IdHorizon Horizon);

/// <summary>The answer to an <see cref="IdQuery"/>.</summary>
/// <param name="Result">The result of the change; null if it was not found.</param>
/// <param name="Horizon">How far back the key's changes have now been searched.</param>
internal sealed record Recollection(Outcome? Result, IdHorizon Horizon);
