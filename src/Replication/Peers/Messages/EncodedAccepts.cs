using System.Collections;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>Stored rows on their way to a peer. Entries have one format on disk and on the wire.</summary>
internal sealed class EncodedAccepts : IReadOnlyCollection<Request.Accept>
{
    /// <summary>Pieces stay off the large object heap, where each page would bring a full collection nearer.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>More than a ballot and the length of a key take.</summary>
    private const int HeadBytes = 40;

    private readonly List<ByteWriter> _pieces = [];

    public int Count { get; private set; }

    public static Request.Accept ReadOne(ref ByteReader from)
    {
        var (key, accepted) = (EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from));
        var entry = accepted.IsNone ? throw new CodecException("A copy has no ballot.") : EntryCodec.Read(ref from);
        return new(key, entry.Epoch, accepted, entry);
    }

    public void Add(RecordView row)
    {
        var bytes = HeadBytes + row.Name.Length + row.EncodedEntry.Length;
        if (_pieces.Count == 0 || _pieces[^1].Length + bytes > PieceBytes)
            _pieces.Add(new(Math.Max(bytes, PieceBytes)));
        var to = _pieces[^1];
        to.Bytes(row.Name);
        EntryCodec.Write(to, row.Accepted);
        to.Raw(row.EncodedEntry);
        Count++;
    }

    public void Write(ByteWriter to)
    {
        foreach (var piece in _pieces) to.Raw(piece.Written);
    }

    public IEnumerator<Request.Accept> GetEnumerator()
    {
        var all = new List<Request.Accept>(Count);
        foreach (var piece in _pieces)
            for (var from = new ByteReader(piece.Written); from.Remaining > 0;)
                all.Add(ReadOne(ref from));
        return all.GetEnumerator();
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
