using System.Buffers;

namespace OrleansKv.Backups;

/// <summary>
/// The entries of a page of a backup, encoded. They pass from a replica's disk to the file without becoming objects.
/// </summary>
internal sealed class BackupRecords
{
    private readonly Buffer _buffer = new();

    public BackupTotals Totals { get; private set; }

    public bool HasHistories { get; private set; }

    public int Bytes => Pieces.Sum(piece => piece.Length);

    /// <summary>The encoded entries, in chunks that never split a record.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces => _buffer.Full.Append(_buffer.Open).Where(piece => !piece.IsEmpty);

    public static BackupRecords Of(IEnumerable<BackupItem.Entry> entries)
    {
        var records = new BackupRecords();
        foreach (var entry in entries) records.Add(entry);
        return records;
    }

    /// <summary>Verifies the checksums of a whole page, and keeps its bytes.</summary>
    /// <exception cref="FormatException">It is damaged or incomplete.</exception>
    public static (BackupRecords Entries, BackupItem End) OfPage(ReadOnlyMemory<byte> page)
    {
        var records = new BackupRecords();
        for (var rest = page.Span; ;)
        {
            var at = page.Length - rest.Length;
            var record = BackupCodec.Take(ref rest);
            if (rest.IsEmpty)
            {
                records._buffer.Full.Add(page[..at]);
                return (records, BackupCodec.ReadAll(record)[0]);
            }
            var (revision, isDeleted, hasHistory) = BackupCodec.Peek(record);
            records.Count(revision, isDeleted, hasHistory);
        }
    }

    public void Add(BackupItem.Entry entry)
    {
        BackupCodec.Write(_buffer, entry);
        Count(entry.Revision, entry.IsDeleted, !entry.History.IsEmpty);
    }

    /// <summary>Adds an entry without a history. The key and the media type are in UTF-8.</summary>
    public void Add(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> contentType, ReadOnlySpan<byte> value, long revision, long expiresAt)
    {
        BackupCodec.WriteEntry(_buffer, key, contentType, value, revision, expiresAt);
        Count(revision, isDeleted: false, hasHistory: false);
    }

    /// <summary>Verifies the checksums of encoded entries, and adds them without copying.</summary>
    /// <exception cref="FormatException">A record is damaged, incomplete, or not an entry.</exception>
    public void AddEncoded(ReadOnlyMemory<byte> piece)
    {
        for (var rest = piece.Span; !rest.IsEmpty;)
        {
            var (revision, isDeleted, hasHistory) = BackupCodec.Peek(BackupCodec.Take(ref rest));
            Count(revision, isDeleted, hasHistory);
        }
        _buffer.Add(piece);
    }

    /// <summary>Adds the entries of another page without copying.</summary>
    public void Add(BackupRecords more)
    {
        foreach (var piece in more.Pieces) _buffer.Add(piece);
        Totals += more.Totals;
        HasHistories |= more.HasHistories;
    }

    public List<BackupItem.Entry> Decode()
    {
        var entries = new List<BackupItem.Entry>();
        foreach (var piece in Pieces)
            for (var rest = piece.Span; !rest.IsEmpty;)
                entries.Add((BackupItem.Entry)BackupCodec.Read(BackupCodec.Take(ref rest)));
        return entries;
    }

    /// <summary>Passes each entry to a function, in order and without decoding it.</summary>
    public void Visit(Action<BackupEntryView> visit)
    {
        foreach (var piece in Pieces)
            for (var rest = piece.Span; !rest.IsEmpty;)
                visit(BackupCodec.ViewEntry(BackupCodec.Take(ref rest)[BackupCodec.HeadBytes..]));
    }

    private void Count(long revision, bool isDeleted, bool hasHistory) =>
        (Totals, HasHistories) = (Totals + new BackupTotals(isDeleted ? 0 : 1, revision), HasHistories || hasHistory);

    /// <summary>
    /// A buffer that grows in small chunks. One array per page would land on the large object heap and cause more full
    /// garbage collections.
    /// </summary>
    private sealed class Buffer : IBufferWriter<byte>
    {
        private const int PieceBytes = 64 * 1024;

        private byte[] _open = [];
        private int _length;

        public List<ReadOnlyMemory<byte>> Full { get; } = [];

        public ReadOnlyMemory<byte> Open => _open.AsMemory(0, _length);

        public void Add(ReadOnlyMemory<byte> piece)
        {
            Full.AddRange(Open, piece);
            _open = [];
            _length = 0;
        }

        public void Advance(int count) => _length += count;

        public Memory<byte> GetMemory(int sizeHint = 0)
        {
            if (_length + sizeHint < _open.Length) return _open.AsMemory(_length);
            Full.Add(Open);
            (_open, _length) = (GC.AllocateUninitializedArray<byte>(Math.Max(sizeHint, PieceBytes)), 0);
            return _open;
        }

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }
}
