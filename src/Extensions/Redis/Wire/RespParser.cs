using System.Buffers;
using System.Buffers.Text;

namespace OrleansKv.Redis.Wire;

/// <summary>A request as it arrived.</summary>
/// <param name="Arguments">The name of the command comes first. Empty if the request is refused.</param>
/// <param name="Size">The memory that it holds, in bytes.</param>
/// <param name="Refusal">Why it was skipped; the next request can be read.</param>
/// <param name="IsInline">It came as a plain line.</param>
/// <param name="RefusedName">The command name of a refused request, if it had arrived.</param>
internal readonly record struct RespRequest(
    byte[][] Arguments, long Size, CommandException? Refusal = null, bool IsInline = false, byte[]? RefusedName = null);

/// <summary>A protocol error. The rest of the stream cannot be parsed, so the connection must be closed.</summary>
internal sealed class RespException(string problem) : Exception($"ERR Protocol error: {problem}");

/// <summary>
/// Reads requests, as arrays of bulk strings or as plain lines, from bytes that arrive in any pieces. An argument is
/// copied once, when all of it has arrived: a length that is only claimed costs no memory.
/// </summary>
/// <param name="longestArgument">
/// The most bytes in one argument. A request with a longer one is skipped and refused.
/// </param>
/// <param name="longestRequest">Bytes of all arguments together; a longer request is skipped and refused.</param>
internal sealed class RespParser(int longestArgument, int longestRequest)
{
    /// <summary>
    /// The longest request line, in bytes. This limit and the next three match those of Redis, and exceeding one closes
    /// the connection.
    /// </summary>
    private const int LongestLine = 64 * 1024;
    private const int LongestBulk = 512 * 1024 * 1024;
    private const int AnonymousArguments = 10;
    private const int AnonymousBulk = 16 * 1024;

    /// <summary>The estimated bytes of memory overhead for each argument.</summary>
    private const int Overhead = 32;

    private const int NoBulk = -1;

    private List<byte[]> _arguments = [];
    private CommandException? _refusal;
    private byte[]? _refusedName;
    private int _missing;
    private int _bulk = NoBulk;
    private long _size;

    /// <summary>Whether the client has yet to authenticate. Only short requests are accepted until then.</summary>
    public bool IsAnonymous { get; set; }

    /// <summary>Whether a part of a request has been consumed.</summary>
    public bool IsInRequest => _missing > 0 || _refusal is not null;

    /// <summary>The memory that the unfinished request holds, with the bytes that were left unconsumed.</summary>
    public long Holds(long unconsumed) => _refusal is null ? _size + unconsumed : 0;

    /// <summary>Drops the unfinished request: its rest is skipped as it arrives.</summary>
    public void Refuse(CommandException why)
    {
        if (_arguments is [{ Length: <= RedisLimits.NameBytes } name, ..]) _refusedName = name;
        _refusal ??= why;
        _arguments = [];
        _size = 0;
    }

    /// <param name="input">Is advanced past what was consumed, also if no request is complete.</param>
    /// <exception cref="RespException">The input is not RESP.</exception>
    public bool TryRead(ref ReadOnlySequence<byte> input, out RespRequest request)
    {
        var reader = new SequenceReader<byte>(input);
        var isComplete = TryRead(ref reader, out request);
        input = reader.UnreadSequence;
        return isComplete;
    }

    /// <summary>An integer as Redis accepts it: no plus sign, no leading zero, no space.</summary>
    public static bool TryInteger(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        return text is [(byte)'0'] or [>= (byte)'1' and <= (byte)'9', ..] or [(byte)'-', > (byte)'0', ..]
            && Utf8Parser.TryParse(text, out number, out var read) && read == text.Length;
    }

    private bool TryRead(ref SequenceReader<byte> reader, out RespRequest request)
    {
        request = default;
        while (_missing == 0)
        {
            if (!reader.TryPeek(out var first)) return false;
            if (_refusal is not null && (first != '*' || _refusedName is not null))
            {
                if (!TrySkipLine(ref reader)) return false;
                break;
            }
            if (first == '*')
            {
                if (!TryReadCount(ref reader)) return false;
                continue;
            }
            if (!TryReadLine(ref reader, "too big inline request", out var line)) return false;
            if (InlineRequest.Split(line) is not { Length: > 0 } words) continue;
            request = new(words, line.Length + (words.Length * Overhead), IsInline: true);
            return true;
        }
        for (; _missing > 0; _missing--)
            if ((_bulk == NoBulk && !TryReadLength(ref reader)) || !TryReadBulk(ref reader))
                return false;
        request = new([.. _arguments], _size, _refusal, RefusedName: _refusedName);
        _refusal = null;
        _refusedName = null;
        _size = 0;
        if (_arguments.Count > AnonymousArguments) _arguments = [];
        else _arguments.Clear();
        return true;
    }

    private bool TryReadCount(ref SequenceReader<byte> reader)
    {
        if (!TryReadLine(ref reader, "too big mbulk count string", out var line)) return false;
        if (!TryNumber(line, out var count) || count > int.MaxValue)
            throw new RespException("invalid multibulk length");
        if (IsAnonymous && count > AnonymousArguments) throw new RespException("unauthenticated multibulk length");
        _missing = (int)Math.Max(count, 0);
        return true;
    }

    private bool TryReadLength(ref SequenceReader<byte> reader)
    {
        if (!reader.TryPeek(out var first)) return false;
        if (first != '$') throw new RespException($"expected '$', got '{(char)first}'");
        if (!TryReadLine(ref reader, "too big bulk count string", out var line)) return false;
        if (!TryNumber(line, out var length) || length is < 0 or > LongestBulk)
            throw new RespException("invalid bulk length");
        if (IsAnonymous && length > AnonymousBulk) throw new RespException("unauthenticated bulk length");
        _bulk = (int)length;
        if (_refusal is not null) return true;
        if (length > longestArgument) Refuse(CommandException.TooLarge(longestArgument));
        else if (_size + length + Overhead > longestRequest)
            Refuse(CommandException.BeyondLimits(
                "a request", $"the request is larger than {longestRequest} bytes: split it into several commands"));
        return true;
    }

    private bool TryReadBulk(ref SequenceReader<byte> reader)
    {
        if (_refusal is not null)
        {
            var skipped = (int)Math.Min(_bulk, reader.Remaining);
            reader.Advance(skipped);
            _bulk -= skipped;
        }
        if (reader.Remaining < _bulk + 2) return false;
        if (_refusal is null)
        {
            var argument = new byte[_bulk];
            reader.TryCopyTo(argument);
            reader.Advance(_bulk);
            _arguments.Add(argument);
            _size += _bulk + Overhead;
        }
        // Check the terminator: otherwise a wrong length would store a truncated value.
        if (!reader.IsNext("\r\n"u8, advancePast: true)) throw new RespException("invalid CRLF in request");
        _bulk = NoBulk;
        return true;
    }

    /// <summary>Skips an inline request that was refused, as far as it has arrived.</summary>
    private bool TrySkipLine(ref SequenceReader<byte> reader)
    {
        _refusedName ??= InlineRequest.NameOf(
            reader.UnreadSequence.Slice(0, Math.Min(reader.Remaining, RedisLimits.NameBytes)).ToArray());
        if (reader.TryAdvanceTo((byte)'\n')) return true;
        reader.AdvanceToEnd();
        return false;
    }

    private bool TryReadLine(ref SequenceReader<byte> reader, string tooLong, out ReadOnlySpan<byte> line)
    {
        var isComplete = reader.TryReadTo(out line, (byte)'\n');
        // A refused request must not hold memory. Its lines are only lengths, which are short if they are valid.
        var longest = _refusal is null ? LongestLine : RedisLimits.NameBytes;
        return (isComplete ? line.Length : reader.Remaining) <= longest
            ? isComplete
            : throw new RespException(tooLong);
    }

    private static bool TryNumber(ReadOnlySpan<byte> line, out long number)
    {
        number = 0;
        return line is [_, .. var digits, (byte)'\r'] && TryInteger(digits, out number);
    }
}
