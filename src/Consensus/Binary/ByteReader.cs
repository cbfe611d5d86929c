using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Consensus.Binary;

/// <summary>Reads what <see cref="ByteWriter"/> wrote. Every length is checked before it is used.</summary>
/// <exception cref="CodecException">Thrown by every method: the bytes are not in the format.</exception>
internal ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    private const string TooShort = "The data is truncated.";
    private const string NotUtf8 = "A text is not UTF-8.";

    /// <summary>The index of the last byte that a 64-bit number can take in LEB128 encoding.</summary>
    private const int LastByteOfNumber = 9;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    private ReadOnlySpan<byte> _rest = bytes;

    public readonly int Remaining => _rest.Length;

    public byte Byte() => Take(1)[0];

    public uint UInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(4));

    public ulong UInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(8));

    /// <summary>Reads a flag: 0 or 1. Other bytes are rejected, so that later versions can use them.</summary>
    public bool Flag()
    {
        var value = Byte();
        return value <= 1 ? value == 1 : throw new CodecException($"{value} is not a flag.");
    }

    public NodeId Node()
    {
        var number = Byte();
        return number is >= 1 and <= NodeId.Last
            ? new(number)
            : throw new CodecException($"{number} is not a node.");
    }

    public Guid Guid() => new(Take(ByteWriter.GuidBytes));

    public ulong UnsignedNumber()
    {
        var rest = _rest;
        var value = 0UL;
        for (var i = 0; i < rest.Length; i++)
        {
            var next = rest[i];
            if (i == LastByteOfNumber && next > 1) throw new CodecException("A number is longer than 64 bits.");
            value |= (ulong)(next & 0x7f) << (7 * i);
            if (next >= 0x80) continue;
            _rest = rest[(i + 1)..];
            return value;
        }
        throw new CodecException(TooShort);
    }

    public long Number()
    {
        var value = UnsignedNumber();
        return value <= long.MaxValue ? (long)value : throw new CodecException("A number is out of range.");
    }

    public long Signed()
    {
        var value = UnsignedNumber();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    /// <param name="limit">The longest length that the format allows here.</param>
    public ReadOnlySpan<byte> Bytes(int limit)
    {
        var length = UnsignedNumber();
        if (length > (ulong)limit)
            throw new CodecException($"A length of {length} exceeds its limit of {limit}.");
        return Take((int)length);
    }

    /// <summary>Reads a value and its media type. The two most common types do not allocate a string.</summary>
    /// <param name="limit">
    /// The size limit of a binary value. Only the commit record of a transaction may exceed the default.
    /// </param>
    public Value Value(int limit = Limits.ValueBytes)
    {
        var start = this;
        var bytes = Bytes(Limits.ContentTypeBytes);
        var type = bytes.SequenceEqual("application/json"u8) ? OrleansKv.Value.Json
            : bytes.SequenceEqual("application/octet-stream"u8) ? OrleansKv.Value.Binary
            : start.Text(Limits.ContentTypeBytes);
        var content = Bytes(type == OrleansKv.Value.Binary ? limit : Limits.ValueBytes).ToArray();
        return content.Length > Limits.ValueBytes ? OrleansKv.Value.OfRecord(content) : new(content, type);
    }

    /// <summary>Validates and skips a value without copying its bytes.</summary>
    public void SkipValue()
    {
        if (!Utf8.IsValid(Bytes(Limits.ContentTypeBytes))) throw new CodecException(NotUtf8);
        Bytes(Limits.ValueBytes);
    }

    /// <summary>Reads a message that <see cref="ByteWriter.Reason"/> has written.</summary>
    public string Reason() => Text(3 * ByteWriter.ReasonChars); // bytes of UTF-8

    public string Text(int limit) => TextOf(Bytes(limit));

    public static string TextOf(ReadOnlySpan<byte> utf8)
    {
        try
        {
            return Strict.GetString(utf8);
        }
        catch (DecoderFallbackException)
        {
            throw new CodecException(NotUtf8);
        }
    }

    public ReadOnlySpan<byte> Take(int count)
    {
        if (count > _rest.Length) throw new CodecException(TooShort);
        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    public readonly void ExpectEnd()
    {
        if (_rest.Length != 0) throw new CodecException($"{_rest.Length} bytes are left over.");
    }
}
