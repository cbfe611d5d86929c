using System.Text;

namespace OrleansKv.Redis.Wire;

/// <summary>The types of replies. Where RESP2 lacks one, <see cref="RespWriter"/> sends the nearest.</summary>
internal enum RespType : byte
{
    Status,
    Error,
    Integer,
    Bulk,
    Verbatim,
    Null,
    NullArray,
    Array,
    Set,

    /// <summary>Its items are names and values in turn.</summary>
    Map,
    Push,

    /// <summary>Several replies to one command, one after the other.</summary>
    Series,
}

/// <summary>A reply, independent of the version of the protocol.</summary>
internal sealed class RespReply
{
    /// <summary>The bytes of this object; its frame has fewer.</summary>
    private const int Overhead = 64;

    public static readonly RespReply Ok = Status("OK");
    public static readonly RespReply Null = new(RespType.Null);
    public static readonly RespReply NullArray = new(RespType.NullArray);
    public static readonly RespReply Nothing = Of(RespType.Series, []);

    private RespReply(RespType type, ReadOnlyMemory<byte> bytes = default, RespReply[]? items = null)
    {
        (Type, Bytes, Items, Size) = (type, bytes, items ?? [], Overhead + bytes.Length);
        foreach (var item in Items) Size += item.Size;
    }

    public RespType Type { get; }

    public ReadOnlyMemory<byte> Bytes { get; }

    public RespReply[] Items { get; }

    public long Number { get; private init; }

    /// <summary>The memory that it holds until it is sent, in bytes.</summary>
    public long Size { get; }

    public static implicit operator RespReply(long number) => new(RespType.Integer) { Number = number };

    public static implicit operator RespReply(bool isTrue) => isTrue ? 1 : 0;

    public static RespReply Status(string text) => new(RespType.Status, Encoding.UTF8.GetBytes(text));

    /// <param name="text">Begins with the code, such as ERR. It may quote a client, so line ends are replaced.</param>
    public static RespReply Error(string text) =>
        new(RespType.Error, Encoding.UTF8.GetBytes(text.Replace('\r', ' ').Replace('\n', ' ')));

    public static RespReply Bulk(ReadOnlyMemory<byte> bytes) => new(RespType.Bulk, bytes);

    public static RespReply Bulk(string? text) => text is null ? Null : Bulk(Encoding.UTF8.GetBytes(text));

    public static RespReply Bulk(Value? value) => value is null ? Null : Bulk(value.Bytes);

    public static RespReply Verbatim(string text) => new(RespType.Verbatim, Encoding.UTF8.GetBytes(text));

    public static RespReply Array(params IEnumerable<RespReply> items) => Of(RespType.Array, items);

    public static RespReply Of(RespType type, params IEnumerable<RespReply> items) => new(type, items: [.. items]);

    public bool IsError(string code) => Type == RespType.Error && Bytes.Length > code.Length
        && Bytes.Span[code.Length] == ' ' && Ascii.Equals(Bytes.Span[..code.Length], code);
}

/// <summary>Ends a command with an error reply.</summary>
/// <param name="message">The reply, beginning with its code.</param>
internal sealed class CommandException(string message) : Exception(message)
{
    /// <summary>The code for "nothing was changed, and the same command may succeed soon".</summary>
    public const string TryAgain = "TRYAGAIN";

    /// <summary>The code for "the change may or may not have taken effect".</summary>
    public const string Unknown = "UNKNOWN";

    /// <summary>The code for "the disks are full".</summary>
    public const string Full = "OOM";

    public RespReply Reply => RespReply.Error(Message);

    public static CommandException Syntax => new("ERR syntax error");

    public static CommandException NotAnInteger => new("ERR value is not an integer or out of range");

    public static CommandException Overflow => new("ERR increment or decrement would overflow");

    public static CommandException NoSuchKey => new("ERR no such key");

    public static CommandException WrongType =>
        new("WRONGTYPE Operation against a key holding the wrong kind of value");

    public static CommandException Overloaded =>
        NotDone("The node is at its memory or request limit.");

    public static CommandException NotDone(string reason) =>
        new($"{TryAgain} The command was not carried out. {reason}");

    public static CommandException Arity(string command) =>
        new($"ERR wrong number of arguments for '{command}' command");

    public static CommandException TooLarge(int most) =>
        new($"ERR string exceeds maximum allowed size ({most} bytes): split the value among several keys");
}
