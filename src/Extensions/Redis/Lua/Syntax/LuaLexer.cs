using System.Collections.Frozen;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Lua;

/// <param name="Kind">The keyword or symbol itself, or one of the constants Name, Literal and End.</param>
/// <param name="Line">The line on which the token ends.</param>
internal readonly record struct LuaToken(string Kind, string Text, int Line, LuaValue Value)
{
    public const string Name = "<name>";
    public const string Literal = "<literal>";
    public const string End = "<eof>";
}

/// <summary>Splits a script into tokens (reference manual 5.1, section 2.1).</summary>
internal sealed class LuaLexer(string source)
{
    private static readonly FrozenSet<string> Keywords =
        "and break do else elseif end false for function if in local nil not or repeat return then true until while"
            .Split(' ').ToFrozenSet();

    private readonly long _allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
    private int _at;
    private int _start;
    private int _line = 1;
    private LuaToken? _following;

    public LuaToken Current { get; private set; }

    public LuaToken Following => _following ??= Read();

    /// <summary>The line of the token that was consumed last.</summary>
    public int LastLine { get; private set; }

    /// <summary>
    /// The bytes that the lexer and its parser have allocated: an upper bound for the size of the syntax tree.
    /// </summary>
    public long Allocated => GC.GetAllocatedBytesForCurrentThread() - _allocatedBefore;

    private ReadOnlySpan<char> Rest => source.AsSpan(_at);

    /// <returns>The token that was current.</returns>
    public LuaToken Advance()
    {
        if (Allocated > RedisLimits.CompiledScriptBytes) throw Error("script is too complex");
        var consumed = Current;
        (Current, _following, LastLine) = (Following, null, consumed.Line);
        return consumed;
    }

    public bool Accept(string kind)
    {
        if (Current.Kind != kind) return false;
        Advance();
        return true;
    }

    public string Expect(string kind) => Current.Kind == kind ? Advance().Text : throw Error($"'{kind}' expected");

    public void Close(string kind, LuaToken opening)
    {
        if (Current.Kind != kind && Current.Line != opening.Line)
            throw Error($"'{kind}' expected (to close '{opening.Kind}' at line {opening.Line})");
        Expect(kind);
    }

    public LuaException Error(string message) => Error(message, Current.Text);

    private LuaException Error(string message, string near) =>
        new($"{LuaMachine.Position(_line)}{message} near '{near}'");

    private LuaToken Read()
    {
        SkipBlanks();
        _start = _at;
        if (LongString("string") is { } text) return Token(LuaToken.Literal, text);
        switch (Rest)
        {
            case []: return new(LuaToken.End, LuaToken.End, _line, default);
            case ['"' or '\'', ..]: return Token(LuaToken.Literal, QuotedString());
            case [>= '0' and <= '9', ..] or ['.', >= '0' and <= '9', ..]: return Token(LuaToken.Literal, Number());
            case [var first, ..] when char.IsAsciiLetter(first) || first == '_':
                SkipWord();
                return Token(Keywords.TryGetValue(source[_start.._at], out var keyword) ? keyword : LuaToken.Name);
            case ['.', '.', '.', ..]: _at += 3; break;
            case ['=' or '~' or '<' or '>', '=', ..] or ['.', '.', ..] or [':', ':', ..]: _at += 2; break;
            default: _at++; break;
        }
        return Token(source[_start.._at]);
    }

    private LuaToken Token(string kind, LuaValue value = default) => new(kind, source[_start.._at], _line, value);

    private void SkipBlanks()
    {
        while (true)
            if (Rest is [' ' or '\t' or '\v' or '\f', ..]) _at++;
            else if (Rest is ['-', '-', ..])
            {
                _at += 2;
                if (LongString("comment") is not null) continue;
                while (Rest is [not ('\n' or '\r'), ..]) _at++;
            }
            else if (!SkipLineEnd()) return;
    }

    private bool SkipLineEnd()
    {
        if (Rest is not ['\n' or '\r', ..]) return false;
        _at += Rest is ['\r', '\n', ..] or ['\n', '\r', ..] ? 2 : 1;
        _line++;
        return true;
    }

    private void SkipWord()
    {
        while (Rest is [var next, ..] && (char.IsAsciiLetterOrDigit(next) || next == '_')) _at++;
    }

    private double Number()
    {
        while (Rest is ['.' or (>= '0' and <= '9'), ..]) _at++;
        if (Rest is ['e' or 'E', '+' or '-', ..]) _at += 2;
        SkipWord();
        return LuaNumbers.Parse(source[_start.._at]) ?? throw Error("malformed number", source[_start.._at]);
    }

    /// <returns>The contents of the [[long string]] that starts here; null if none does.</returns>
    private string? LongString(string what)
    {
        if (Rest is not ['[', .. var inner] || inner.TrimStart('=') is not ['[', ..]) return null;
        var (closing, text) = ($"]{inner[..inner.IndexOf('[')]}]", new StringBuilder());
        _at += closing.Length;
        SkipLineEnd();
        while (!Rest.StartsWith(closing, StringComparison.Ordinal))
            if (Rest.IsEmpty) throw Error($"unfinished long {what}", LuaToken.End);
            else text.Append(SkipLineEnd() ? '\n' : source[_at++]);
        _at += closing.Length;
        return text.ToString();
    }

    private string QuotedString()
    {
        var (quote, text) = (source[_at++], new StringBuilder());
        while (true)
        {
            if (Rest is [] or ['\\']) throw Error("unfinished string", LuaToken.End);
            if (Rest is ['\n' or '\r', ..]) throw Error("unfinished string", source[_start.._at]);
            var next = source[_at++];
            if (next == quote) return text.ToString();
            text.Append(next == '\\' ? Escaped() : next);
        }
    }

    /// <summary>
    /// Reads the escape after a backslash. An unknown one stands for its character, including x: Lua 5.1 has no hex
    /// escapes.
    /// </summary>
    private char Escaped()
    {
        if (SkipLineEnd()) return '\n';
        var first = source[_at++];
        if (!char.IsAsciiDigit(first)) return "abfnrtv".IndexOf(first) is >= 0 and var i ? "\a\b\f\n\r\t\v"[i] : first;
        var code = first - '0';
        for (var digits = 1; digits < 3 && Rest is [>= '0' and <= '9', ..]; digits++)
            code = (code * 10) + source[_at++] - '0';
        return code <= byte.MaxValue ? (char)code : throw Error("escape sequence too large", source[_start.._at]);
    }
}
