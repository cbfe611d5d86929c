using System.Text;

namespace OrleansKv.Redis.Wire;

/// <summary>The types of replies. Where RESP2 lacks one, <see cref="RespWriter"/> sends the nearest.</summary>
internal enum RespType : byte
{
    Status,
    Error,
    Integer,
    Boolean,
    Double,
    Bulk,
    Verbatim,
    Null,
    NullArray,
    Array,
    Set,

    /// <summary>A map, whose items are names and values in turn.</summary>
    Map,
    Push,

    /// <summary>Several replies to one command, one after the other.</summary>
    Series,
}

/// <summary>A reply, independent of the version of the protocol.</summary>
internal sealed class RespReply
{
    /// <summary>
    /// The estimated memory of a reply object without its contents. It also exceeds the RESP framing.
    /// </summary>
    private const int Overhead = 64;

    public static readonly RespReply Ok = Status("OK");
    public static readonly RespReply Null = new(RespType.Null);
    public static readonly RespReply NullArray = new(RespType.NullArray);
    public static readonly RespReply Nothing = Of(RespType.Series, []);

    private RespReply(RespType type, ReadOnlyMemory<byte> bytes = default, RespReply[]? items = null)
    {
        (Type, Bytes, Items, Size) = (type, bytes, items ?? [], Overhead + bytes.Length);
        foreach (var item in Items) (Size, Refused) = (Size + item.Size, Refused ?? item.Refused);
    }

    public RespType Type { get; }

    public ReadOnlyMemory<byte> Bytes { get; }

    public RespReply[] Items { get; }

    public ErrorKind ErrorKind { get; private init; }

    /// <inheritdoc cref="CommandException.Refused"/>
    public string? Refused { get; private init; }

    public long Number { get; private init; }

    /// <summary>The bytes of memory that this reply occupies until it is sent.</summary>
    public long Size { get; }

    public static implicit operator RespReply(long number) => new(RespType.Integer) { Number = number };

    public static implicit operator RespReply(bool isTrue) => isTrue ? 1 : 0;

    public static RespReply Status(string text) => new(RespType.Status, Encoding.UTF8.GetBytes(text));

    /// <param name="text">
    /// The message, starting with a code such as ERR. Line breaks are replaced, since it may quote a client.
    /// </param>
    public static RespReply Error(string text, ErrorKind kind = ErrorKind.Final, string? refused = null) =>
        new(RespType.Error, OneLine(Encoding.UTF8.GetBytes(text))) { ErrorKind = kind, Refused = refused };

    /// <summary>Creates a one-line status or error reply from text that a script supplied.</summary>
    public static RespReply Line(RespType type, byte[] text) => new(type, OneLine(text));

    public static RespReply Boolean(bool isTrue) => new(RespType.Boolean) { Number = isTrue ? 1 : 0 };

    public static RespReply Double(double? number) =>
        number is { } score ? new(RespType.Double, Encoding.ASCII.GetBytes(Scores.Format(score))) : Null;

    public static RespReply Bulk(ReadOnlyMemory<byte> bytes) => new(RespType.Bulk, bytes);

    public static RespReply Bulk(string? text) => text is null ? Null : Bulk(Encoding.UTF8.GetBytes(text));

    public static RespReply Bulk(Value? value) => value is null ? Null : Bulk(value.Bytes);

    /// <summary>
    /// A bulk reply with the original bytes of a field or element, decoded from the text form of
    /// <see cref="CollectionJson"/>.
    /// </summary>
    public static RespReply Spelled(string? text) => text is null ? Null : Bulk(CollectionJson.BytesOf(text));

    public static RespReply Verbatim(string text) => new(RespType.Verbatim, Encoding.UTF8.GetBytes(text));

    public static RespReply Array(params IEnumerable<RespReply> items) => Of(RespType.Array, items);

    public static RespReply Of(RespType type, params IEnumerable<RespReply> items) => new(type, items: [.. items]);

    private static byte[] OneLine(byte[] text)
    {
        text.AsSpan().Replace((byte)'\r', (byte)' ');
        text.AsSpan().Replace((byte)'\n', (byte)' ');
        return text;
    }
}
