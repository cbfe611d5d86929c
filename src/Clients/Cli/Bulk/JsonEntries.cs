using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Reads JSON entries from a stream, concatenated or in an array, with line breaks anywhere. Invalid JSON affects only
/// its own line or entry. The array may be inside a response of any length: "kvs" of etcd, or "keys" of a listing.
/// </summary>
internal sealed class JsonEntries(Stream stream, int longest = ByteLines.MaxBytes) : IEntryReader
{
    private const string Truncated = "etcd has more keys than this dump (\"more\": true): make one without --limit";

    private const string Incomplete =
        "the listing is incomplete, because its last page has a \"cursor\": import the following pages too, or use "
        + "'kv export'";

    private const string OnlyCount = "the listing is only a count: request it with values=true instead of count=true";

    /// <summary>
    /// The most tokens that an entry can have, since each token of its value takes a byte. A parsed document needs 12
    /// bytes for each, so an entry with more is rejected without being parsed.
    /// </summary>
    private const int MaxTokens = Limits.ValueBytes + 64;

    private static readonly JsonReaderOptions Deep = new() { MaxDepth = ValueJson.Deep.MaxDepth };

    private byte[] _buffer = new byte[64 * 1024];
    private int _begin;
    private int _end;
    private bool _isEnd;
    private long _number;
    private long _line = 1;

    /// <summary>The zero-based column of the next byte to read.</summary>
    private int _column;

    /// <summary>Whether the current line has contained anything but white space so far.</summary>
    private bool _isUsed;

    /// <summary>The number of tokens read of the current entry.</summary>
    private int _tokens;

    private bool _isInArray;
    private long _arrays;

    /// <summary>
    /// The parser state for reading the rest of a response after its array of entries; null outside such an array.
    /// </summary>
    private JsonReaderState? _answer;

    /// <summary>
    /// The top-level properties seen in the current value, which tell whether it is a response with entries.
    /// </summary>
    private Seen _seen;

    /// <summary>The top-level property whose value is read next.</summary>
    private Seen _property;

    /// <summary>The line of the cursor in the latest page of a listing; null if that page had none.</summary>
    private long? _cursorLine;

    /// <summary>The number of entries read before the current response.</summary>
    private long _numberBeforeAnswer;

    /// <summary>Whether the current response is a listing that has counted some keys.</summary>
    private bool _hasCountedKeys;

    [Flags]
    private enum Seen
    {
        None = 0,
        Header = 1,
        Entries = 2,
        More = 4,
        Count = 8,
        Cursor = 16,
        Complete = 32,

        /// <summary>"more" is true.</summary>
        HasMore = 64,

        /// <summary>"cursor" is not null.</summary>
        HasCursor = 128,

        /// <summary>A property that never occurs in a response with entries.</summary>
        Other = 256,

        /// <summary>"count" is not 0.</summary>
        HasCount = 512,
    }

    /// <summary>Which array of the stream the last entry was in, from 1; 0 if it was in none.</summary>
    public long ArrayNumber => _isInArray ? _arrays : 0;

    /// <summary>Whether the next entry has begun to arrive.</summary>
    public bool HasMore => Rest.ContainsAnyExcept(" \t\r\n"u8);

    private static ReadOnlySpan<byte> Mark => [0xEF, 0xBB, 0xBF];

    private ReadOnlySpan<byte> Rest => _buffer.AsSpan(_begin, _end - _begin);

    /// <returns>Null at the end.</returns>
    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        while (_begin < _end || await FillAsync(cancellation))
        {
            if (_buffer[_begin] == '\n')
            {
                var isBlank = !_isUsed && !_isInArray;
                EndLine(1);
                if (isBlank) return new(++_number, _line - 1, default);
            }
            else if (!await IsBetweenAsync(cancellation) && await ReadAsync(cancellation) is { } entry)
            {
                return entry;
            }
        }
        if (_isInArray)
        {
            _isInArray = false;
            return new(++_number, _line, default, "the array has no end: the file may be cut off");
        }
        // A cursor is reported only now, because the following pages may be in the same file.
        if (_cursorLine is not { } line) return null;
        _cursorLine = null;
        return new(++_number, line, default, Incomplete);
    }

    /// <summary>
    /// Skips one separator between entries, such as a space, comma or bracket. Returns false if there is none.
    /// </summary>
    private async ValueTask<bool> IsBetweenAsync(CancellationToken cancellation)
    {
        switch (_buffer[_begin])
        {
            case (byte)' ' or (byte)'\t' or (byte)'\r':
                break;
            case (byte)'[' when !_isInArray:
                _isInArray = _isUsed = true;
                _arrays++;
                break;
            case (byte)']' when _isInArray && _answer is null:
                _isInArray = false;
                _isUsed = true;
                break;
            case (byte)',' when _isInArray || _isUsed:
                break;
            case 0xEF: // a byte order mark, also of a second file that was appended
                while (_end - _begin < Mark.Length && await FillAsync(cancellation)) continue;
                if (!Rest.StartsWith(Mark)) return false;
                _begin += Mark.Length;
                return true;
            default:
                return false;
        }
        _begin++;
        _column++;
        return true;
    }

    /// <returns>The next entry; null if only the envelope of a response was read.</returns>
    private async ValueTask<RawEntry?> ReadAsync(CancellationToken cancellation)
    {
        _isUsed = true;
        var (state, length, line, isLast) = (new JsonReaderState(Deep), 0, _line, false);
        var isTail = _answer is not null && _buffer[_begin] == ']';
        if (isTail) (state, _answer, _isInArray) = (_answer!.Value, null, false);
        _seen = Seen.None;
        _tokens = 0;
        try
        {
            while (!Advance(isLast, ref state, ref length))
            {
                if (Rest.Length > longest)
                {
                    if (!await SkipWithinLineAsync(cancellation)) await SkipAsync(isOneLine: false, cancellation);
                    return new(++_number, line, default, $"the entry {ByteLines.TooLong(longest)}");
                }
                isLast = !await FillTokenAsync(length, cancellation);
            }
        }
        catch (JsonException e)
        {
            await SkipAsync(isOneLine: e.LineNumber == 0, cancellation);
            return new(++_number, line, default, isLast
                ? "the file ends in the middle of this entry"
                : $"the line is not JSON: {JsonErrors.Reason(e)}"
                    + (e.LineNumber > 0 ? $" (noticed in line {line + e.LineNumber:N0})" : ""));
        }
        var json = _buffer.AsMemory(_begin, length);
        _line += json.Span.Count((byte)'\n');
        _begin += length;
        _column = json.Span.LastIndexOf((byte)'\n') is >= 0 and var at ? length - at - 1 : _column + length;
        var isAnswer = isTail || _seen.HasFlag(Seen.Entries)
            || (_seen.HasFlag(Seen.Header) && json.Span.IndexOf("\"cluster_id\""u8) > 0); // one without keys
        if (!isAnswer || _seen.HasFlag(Seen.Other))
            return _tokens <= MaxTokens
                ? new(++_number, line, json)
                : new(++_number, line, default, Content.TooLong().Message) { Key = KeyOf(json.Span) };
        if (_seen.HasFlag(Seen.Entries))
        {
            (_answer, _isInArray, _arrays) = (state, true, _arrays + 1);
            _numberBeforeAnswer = _number;
            _hasCountedKeys = false;
        }
        // A listing of a range has a count too, but also its keys.
        _hasCountedKeys |= _seen.HasFlag(Seen.Cursor | Seen.HasCount);
        if (isTail && _hasCountedKeys && _number == _numberBeforeAnswer)
            return new(++_number, line, default, OnlyCount);
        if (_seen.HasFlag(Seen.Cursor)) _cursorLine = _seen.HasFlag(Seen.HasCursor) ? line : null;
        return _seen.HasFlag(Seen.HasMore) ? new(++_number, line, default, Truncated) : null;
    }

    /// <returns>
    /// True if the entry is complete or the entries of a response begin; false if more input is needed.
    /// </returns>
    /// <exception cref="JsonException">It is not JSON.</exception>
    private bool Advance(bool isLast, ref JsonReaderState state, ref int length)
    {
        var reader = new Utf8JsonReader(Rest[length..], isLast, state);
        var isComplete = false;
        for (; !isComplete && reader.Read(); _tokens++)
            isComplete = reader.CurrentDepth == 0
                ? reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)
                : reader.CurrentDepth == 1 && !_isInArray && !_seen.HasFlag(Seen.Other) && BeginsEntries(ref reader);
        state = reader.CurrentState;
        length += (int)reader.BytesConsumed;
        return isComplete;
    }

    /// <summary>
    /// Records a top-level token of a possible response, and returns whether it opens the array of entries.
    /// </summary>
    private bool BeginsEntries(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.PropertyName) _seen |= _property = PropertyOf(reader.ValueSpan);
        else if (_seen.HasFlag(Seen.Entries) && reader.TokenType == JsonTokenType.StartArray) return true;
        else if (_seen.HasFlag(Seen.Entries)) _seen |= Seen.Other;
        else if (_property == Seen.More && reader.TokenType == JsonTokenType.True) _seen |= Seen.HasMore;
        else if (_property == Seen.Cursor && reader.TokenType == JsonTokenType.String) _seen |= Seen.HasCursor;
        else if (_property == Seen.Count && !reader.ValueSpan.SequenceEqual("0"u8)) _seen |= Seen.HasCount;
        return false;
    }

    /// <summary>Finds the key of an entry that is too large to parse; null if it has none that can be read.</summary>
    private static string? KeyOf(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, Deep);
        while (reader.Read())
            if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 }
                && reader.ValueSpan.SequenceEqual("key"u8) && reader.Read())
                return ValueJson.Decode(
                    json[(int)reader.TokenStartIndex..(int)reader.BytesConsumed], null, out var key) is null
                    ? Encoding.UTF8.GetString(key)
                    : null;
        return null;
    }

    private static Seen PropertyOf(ReadOnlySpan<byte> name) => name switch
    {
        _ when name.SequenceEqual("kvs"u8) || name.SequenceEqual("keys"u8) => Seen.Entries,
        _ when name.SequenceEqual("header"u8) => Seen.Header,
        _ when name.SequenceEqual("more"u8) => Seen.More,
        _ when name.SequenceEqual("count"u8) => Seen.Count,
        _ when name.SequenceEqual("cursor"u8) => Seen.Cursor,
        _ when name.SequenceEqual("complete"u8) => Seen.Complete,
        _ => Seen.Other,
    };

    /// <summary>
    /// Skips one entry without buffering it, and leaves the rest of the line, where a dump has its other entries.
    /// </summary>
    /// <returns>False if the line ends first.</returns>
    private async ValueTask<bool> SkipWithinLineAsync(CancellationToken cancellation)
    {
        var (depth, isInString, isEscaped) = (0, false, false);
        while ((_begin < _end || await FillAsync(cancellation)) && _buffer[_begin] != '\n')
        {
            var next = (char)_buffer[_begin++];
            if (isEscaped) isEscaped = false;
            else if (next == '"') isInString = !isInString;
            else if (isInString) isEscaped = next == '\\';
            else if (next is '{' or '[') depth++;
            else if (next is '}' or ']' && --depth == 0) return true;
        }
        return false;
    }

    /// <summary>
    /// Skips the rest of a bad entry's line. For a multi-line entry, continues to the next line that opens with a brace
    /// and is indented no deeper than that entry.
    /// </summary>
    private async ValueTask SkipAsync(bool isOneLine, CancellationToken cancellation)
    {
        var column = _column;
        do
        {
            int at;
            while ((at = Rest.IndexOf((byte)'\n')) < 0)
            {
                _begin = _end;
                if (!await FillAsync(cancellation)) return;
            }
            EndLine(at + 1);
        }
        while (!isOneLine && !await BeginsEntryAsync(column, cancellation));
    }

    private async ValueTask<bool> BeginsEntryAsync(int column, CancellationToken cancellation)
    {
        while (true)
        {
            var indent = Rest.IndexOfAnyExcept((byte)' ', (byte)'\t');
            if (indent >= 0) return indent <= column && (Rest[indent] == '{' || (_isInArray && Rest[indent] == ']'));
            if (Rest.Length > Math.Min(column, longest)) return false;
            if (!await FillAsync(cancellation)) return true;
        }
    }

    private void EndLine(int length)
    {
        _begin += length;
        _line++;
        (_column, _isUsed) = (0, false);
    }

    /// <summary>
    /// Reads more input for an unfinished token. The parser rescans such a token each time, so to keep the cost linear,
    /// a long one is read until it has doubled, or until a line with text ends, where slow input may pause.
    /// </summary>
    /// <param name="parsed">The bytes of the entry before the token.</param>
    /// <returns>False if the stream has no more bytes.</returns>
    private async ValueTask<bool> FillTokenAsync(int parsed, CancellationToken cancellation)
    {
        const int ShortToken = 4096;
        var before = Rest.Length;
        var enough = before - parsed < ShortToken ? before : Math.Min(before + (before - parsed), longest);
        var hasText = false;
        for (var seen = before; seen <= enough && await FillAsync(cancellation); seen = Rest.Length)
        {
            hasText |= Rest[seen..].ContainsAnyExcept(" \t\r\n"u8);
            if (hasText && Rest[seen..].Contains((byte)'\n')) break;
        }
        return Rest.Length > before;
    }

    /// <returns>False at the end of the stream.</returns>
    private async ValueTask<bool> FillAsync(CancellationToken cancellation)
    {
        if (_isEnd) return false;
        if (_begin == _end) (_begin, _end) = (0, 0);
        if (_end == _buffer.Length)
        {
            if (_begin > 0) Rest.CopyTo(_buffer);
            else Array.Resize(ref _buffer, ByteLines.Grown(_buffer.Length, longest));
            (_begin, _end) = (0, _end - _begin);
        }
        var read = await stream.ReadAsync(_buffer.AsMemory(_end), cancellation);
        _end += read;
        _isEnd = read == 0;
        return !_isEnd;
    }
}
