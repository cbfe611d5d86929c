using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace OrleansKv.Backups;

/// <summary>
/// Encodes and decodes the records of a backup, which are the same in a file and over HTTP: length, CRC-32C, content.
/// See FORMAT.md in this folder.
/// </summary>
internal static class BackupCodec
{
    /// <summary>The size of a record's header, which holds its length and checksum.</summary>
    public const int HeadBytes = 8;

    /// <summary>
    /// The maximum size of a record's content: kind, revision, expiry, two lengths, the longest key, media type and
    /// value, and the overhead of a history.
    /// </summary>
    public const int LongestRecord =
        1 + 8 + 8 + 2 + 2 + Limits.KeyBytes + Limits.ContentTypeBytes + Limits.ValueBytes + 4096;

    private const int ShortestEntry = 1 + 8 + 8 + 2 + 1 + 2;

    private const string NotAnEntry = "a record holds something that is not an entry";

    private static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    private enum Kind : byte
    {
        Entry = 1,
        More = 2,
        End = 3,
        Floor = 4,
        SnapshotEnd = 5,
        EntryWithHistory = 6,
        DeletedWithHistory = 7,
        Policies = 8,
    }

    public static void Write(IBufferWriter<byte> to, BackupItem item)
    {
        switch (item)
        {
            case BackupItem.Entry entry:
                Write(to, entry);
                break;
            case BackupItem.Policies policies:
                Write(to, [(byte)Kind.Policies, .. policies.Table.ToBytes()]);
                break;
            case BackupItem.More more:
                Write(to, [(byte)Kind.More, .. Strict.GetBytes(more.Cursor)]);
                break;
            case BackupItem.End end:
                Span<byte> content = stackalloc byte[1 + 8 + 8 + 8];
                content[0] = (byte)Kind.End;
                BinaryPrimitives.WriteInt64LittleEndian(content[1..], end.Totals.Keys);
                BinaryPrimitives.WriteInt64LittleEndian(content[9..], end.Totals.HighestRevision);
                BinaryPrimitives.WriteInt64LittleEndian(content[17..], end.UnixMilliseconds);
                Write(to, content);
                break;
            case BackupItem.Floor floor:
                Span<byte> number = stackalloc byte[8];
                BinaryPrimitives.WriteInt64LittleEndian(number, floor.Revision);
                Write(to, [(byte)Kind.Floor, .. number]);
                break;
            case BackupItem.SnapshotEnd page:
                Span<byte> numbers = stackalloc byte[8 + 8];
                BinaryPrimitives.WriteInt64LittleEndian(numbers, page.HighestRevision);
                BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], page.Disputed);
                Write(to, [(byte)Kind.SnapshotEnd, .. numbers, .. Strict.GetBytes(page.Cursor ?? "")]);
                break;
        }
    }

    /// <summary>Reads the length of a record's content from the record's header.</summary>
    /// <param name="head">The first <see cref="HeadBytes"/> bytes of the record.</param>
    /// <exception cref="FormatException">No record is that long.</exception>
    public static int LengthOf(ReadOnlySpan<byte> head) =>
        BinaryPrimitives.ReadUInt32LittleEndian(head) is >= 1 and <= LongestRecord and var length
            ? (int)length
            : throw new FormatException("a record has an impossible length");

    /// <summary>Verifies and decodes one record.</summary>
    /// <param name="head">The first <see cref="HeadBytes"/> bytes of the record.</param>
    /// <param name="content">The bytes of the record after its head.</param>
    /// <exception cref="FormatException">The record is damaged; the message says how it was noticed.</exception>
    public static BackupItem Read(ReadOnlySpan<byte> head, ReadOnlySpan<byte> content)
    {
        Verify(head, content);
        try
        {
            return (Kind)content[0] switch
            {
                Kind.Entry or Kind.EntryWithHistory or Kind.DeletedWithHistory when content.Length >= ShortestEntry =>
                    ReadEntry(content),
                Kind.Policies => new BackupItem.Policies(PolicyTable.Read(content[1..])),
                Kind.More => new BackupItem.More(Strict.GetString(content[1..])),
                Kind.End when content.Length == 25 => new BackupItem.End(
                    new(NumberAt(content, 1), NumberAt(content, 9)), NumberAt(content, 17)),
                Kind.Floor when content.Length == 9 => new BackupItem.Floor(NumberAt(content, 1)),
                Kind.SnapshotEnd when content.Length >= 17 => new BackupItem.SnapshotEnd(
                    content.Length == 17 ? null : Strict.GetString(content[17..]), NumberAt(content, 1),
                    NumberAt(content, 9)),
                _ => throw new FormatException("a record has an unknown kind or a wrong length"),
            };
        }
        catch (DecoderFallbackException)
        {
            throw new FormatException("a text in a record is not UTF-8");
        }
    }

    /// <summary>
    /// Whether the bytes are a complete page: whole records, of which the last is valid and is not an entry. The
    /// checksums of the other records are not verified.
    /// </summary>
    public static bool IsPage(ReadOnlySpan<byte> page)
    {
        try
        {
            return Read(page[EndOf(page)..]) is not BackupItem.Entry;
        }
        catch (Exception e) when (e is FormatException or ArgumentOutOfRangeException)
        {
            return false;
        }
    }

    /// <summary>Where the entries of a valid page end and its last record begins.</summary>
    private static int EndOf(ReadOnlySpan<byte> page)
    {
        for (var at = 0; ;)
        {
            var next = at + HeadBytes + LengthOf(page[at..]);
            if (next == page.Length) return at;
            at = next;
        }
    }

    /// <summary>Decodes all records of a complete backup page.</summary>
    /// <exception cref="FormatException">It is damaged or incomplete.</exception>
    public static List<BackupItem> ReadAll(ReadOnlySpan<byte> page)
    {
        var items = new List<BackupItem>();
        while (!page.IsEmpty) items.Add(Read(Take(ref page)));
        return items is [.. var entries, not BackupItem.Entry] && entries.TrueForAll(item => item is BackupItem.Entry)
            ? items
            : throw new FormatException("the records do not end with an end");
    }

    /// <summary>Removes the first record, including its header, from the span and returns it.</summary>
    internal static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> records)
    {
        var length = records.Length < HeadBytes ? int.MaxValue : HeadBytes + LengthOf(records);
        if (length > records.Length) throw new FormatException("the last record is cut off");
        var record = records[..length];
        records = records[length..];
        return record;
    }

    internal static BackupItem Read(ReadOnlySpan<byte> record) => Read(record[..HeadBytes], record[HeadBytes..]);

    /// <summary>
    /// Verifies an entry record's checksum, and reads only its revision and whether it is deleted or has a history.
    /// </summary>
    internal static (long Revision, bool IsDeleted, bool HasHistory) Peek(ReadOnlySpan<byte> record)
    {
        var content = record[HeadBytes..];
        Verify(record, content);
        var kind = (Kind)content[0];
        return kind is Kind.Entry or Kind.EntryWithHistory or Kind.DeletedWithHistory && content.Length >= ShortestEntry
            ? (NumberAt(content, 1), kind == Kind.DeletedWithHistory, kind != Kind.Entry)
            : throw new FormatException("the records do not end with an end");
    }

    private static void Verify(ReadOnlySpan<byte> head, ReadOnlySpan<byte> content)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(head[4..]) != Crc32C.Of(content))
            throw new FormatException("the checksum of a record is wrong");
    }

    private static void Write(IBufferWriter<byte> to, BackupItem.Entry entry)
    {
        // Keys and media types are limited in length, so both fit on the stack.
        Span<byte> key = stackalloc byte[Strict.GetByteCount(entry.Key.Text)];
        Span<byte> type = stackalloc byte[Strict.GetByteCount(entry.Value.ContentType)];
        Strict.GetBytes(entry.Key.Text, key);
        Strict.GetBytes(entry.Value.ContentType, type);
        WriteEntry(
            to, key, type, entry.Value.Bytes.Span, entry.Revision, entry.ExpiresAt, entry.History.Span,
            entry.IsDeleted);
    }

    internal static void WriteEntry(
        IBufferWriter<byte> to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> type, ReadOnlySpan<byte> value,
        long revision, long expiresAt, ReadOnlySpan<byte> history = default, bool isDeleted = false)
    {
        var length = 1 + 8 + 8 + 2 + key.Length + 2 + type.Length + value.Length;
        if (!history.IsEmpty) length += history.Length + sizeof(int);
        var record = to.GetSpan(HeadBytes + length)[..(HeadBytes + length)];
        var content = record[HeadBytes..];
        content[0] = (byte)(history.IsEmpty ? Kind.Entry : isDeleted ? Kind.DeletedWithHistory : Kind.EntryWithHistory);
        BinaryPrimitives.WriteInt64LittleEndian(content[1..], revision);
        BinaryPrimitives.WriteInt64LittleEndian(content[9..], expiresAt);
        BinaryPrimitives.WriteUInt16LittleEndian(content[17..], (ushort)key.Length);
        key.CopyTo(content[19..]);
        var rest = content[(19 + key.Length)..];
        BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)type.Length);
        type.CopyTo(rest[2..]);
        value.CopyTo(rest[(2 + type.Length)..]);
        if (!history.IsEmpty)
        {
            history.CopyTo(rest[(2 + type.Length + value.Length)..]);
            BinaryPrimitives.WriteInt32LittleEndian(content[^sizeof(int)..], history.Length);
        }
        WriteHead(record, content);
        to.Advance(record.Length);
    }

    private static void Write(IBufferWriter<byte> to, ReadOnlySpan<byte> content)
    {
        var record = to.GetSpan(HeadBytes + content.Length)[..(HeadBytes + content.Length)];
        content.CopyTo(record[HeadBytes..]);
        WriteHead(record, content);
        to.Advance(record.Length);
    }

    private static void WriteHead(Span<byte> record, ReadOnlySpan<byte> content)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(record, (uint)content.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], Crc32C.Of(content));
    }

    private static BackupItem.Entry ReadEntry(ReadOnlySpan<byte> content)
    {
        var entry = ViewEntry(content);
        var key = Strict.GetString(entry.Key);
        var isKey = Applications.IsStoredKey(key)
            ? Key.TryCreateAny(key, out var valid, out _)
            : Key.TryCreateExisting(key, out valid, out _);
        if (!isKey) throw new FormatException(NotAnEntry);
        var value = new Value(entry.Value.ToArray(), Strict.GetString(entry.ContentType));
        return new(valid, value, entry.Revision, entry.ExpiresAt)
        {
            History = entry.History.IsEmpty ? ReadOnlyMemory<byte>.Empty : new(entry.History.ToArray()),
            IsDeleted = (Kind)content[0] == Kind.DeletedWithHistory,
        };
    }

    /// <summary>Finds the fields in the content of an entry's record, without copying them.</summary>
    internal static BackupEntryView ViewEntry(ReadOnlySpan<byte> content)
    {
        var revision = NumberAt(content, 1);
        var expiresAt = NumberAt(content, 9);
        var rest = content[17..];
        var key = TakeText(ref rest, Limits.KeyBytes);
        var type = TakeText(ref rest, Limits.ContentTypeBytes);
        var history = (Kind)content[0] == Kind.Entry ? default : TakeHistory(ref rest);
        if (rest.Length > Limits.ValueBytes || revision == 0 || expiresAt > LastTime)
            throw new FormatException(NotAnEntry);
        return new()
        {
            Key = key,
            ContentType = type,
            Value = rest,
            Revision = revision,
            ExpiresAt = expiresAt,
            History = history,
        };
    }

    /// <summary>
    /// Removes the history from the end of a record and returns it. The last four bytes give its length.
    /// </summary>
    private static ReadOnlySpan<byte> TakeHistory(scoped ref ReadOnlySpan<byte> rest)
    {
        var end = rest.Length - sizeof(int);
        var length = end < 0 ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest[end..]);
        if (length < 1 || length > end) throw new FormatException("a history in a record has an impossible length");
        var history = rest[(end - length)..end];
        rest = rest[..(end - length)];
        return history;
    }

    private static ReadOnlySpan<byte> TakeText(scoped ref ReadOnlySpan<byte> rest, int longest)
    {
        var length = rest.Length < 2 ? int.MaxValue : BinaryPrimitives.ReadUInt16LittleEndian(rest);
        if (length > longest || length > rest.Length - 2)
            throw new FormatException("a text in a record has an impossible length");
        var text = rest.Slice(2, length);
        rest = rest[(2 + length)..];
        return text;
    }

    private static long NumberAt(ReadOnlySpan<byte> content, int offset) =>
        BinaryPrimitives.ReadInt64LittleEndian(content[offset..]) is >= 0 and var number
            ? number
            : throw new FormatException("a number in a record is out of range");
}
