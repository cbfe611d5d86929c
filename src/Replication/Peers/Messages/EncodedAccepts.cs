using System.Collections;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// Stored rows, encoded as accepts for a peer. Entries have the same format on disk and on the wire, so they are copied
/// without decoding.
/// </summary>
internal sealed class EncodedAccepts : IReadOnlyCollection<Request.Accept>
{
    /// <summary>
    /// The size of one buffer. It stays off the large object heap, where allocations would cause more full garbage
    /// collections.
    /// </summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>An upper bound on the encoded size of a ballot and a key's length.</summary>
    private const int HeadBytes = 40;

    private readonly List<ByteWriter> _pieces = [];

    public int Count { get; private set; }

    public static Request.Accept ReadOne(ref ByteReader from)
    {
        var key = EntryCodec.ReadKey(ref from);
        var accepted = EntryCodec.ReadBallot(ref from);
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
