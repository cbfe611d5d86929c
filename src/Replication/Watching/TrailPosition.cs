using System.Collections.Immutable;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Watching;

/// <summary>The part of a watch token that only a history watch has (rule R139).</summary>
/// <remarks>
/// Without the marks, every resume would repeat all kept revisions, and only clients could find gaps.
/// </remarks>
/// <param name="From">A lower bound on the store's time when the watch began, in Unix milliseconds.</param>
/// <param name="Marks">The revisions that were delivered last, by the hashes of their keys; the newest is last.</param>
internal sealed record TrailPosition(long From, ImmutableArray<(ulong Key, long Revision)> Marks)
{
    /// <summary>The most keys whose last revision a token records. Each adds about 16 characters per event.</summary>
    private const int MaxMarks = 8;

    public TrailPosition With(ulong key, long revision) =>
        this with { Marks = [.. Marks.Where(mark => mark.Key != key).TakeLast(MaxMarks - 1), (key, revision)] };

    public void Write(ByteWriter to)
    {
        to.Number(From);
        to.Byte((byte)Marks.Length);
        foreach (var (key, revision) in Marks)
        {
            to.UInt64(key);
            to.Number(revision);
        }
    }

    public static TrailPosition Read(ref ByteReader from)
    {
        var (start, count) = (from.Number(), from.Byte());
        if (count > MaxMarks) throw new CodecException("A token has too many revisions.");
        var marks = new (ulong, long)[count];
        for (var i = 0; i < count; i++) marks[i] = (from.UInt64(), from.Number());
        return new(start, [.. marks]);
    }
}
