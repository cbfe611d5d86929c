namespace OrleansKv.Redis.Lua;

/// <summary>
/// Matches a Lua pattern against one string (reference manual 5.1, section 5.4.1). It backtracks, so each step is
/// charged to the script's budget.
/// </summary>
/// <param name="isPlain">Whether to search for the pattern as literal text.</param>
internal sealed class LuaPattern(LuaCall call, string text, string pattern, bool isPlain = false)
{
    private const int NoMatch = -1;
    private const int Open = -1;
    private const int Place = -2;
    private const int MostCaptures = 32;

    private readonly List<(int Start, int Length)> _captures = [];

    public bool IsAnchored => !isPlain && pattern.StartsWith('^');

    public int Start { get; private set; }

    public int End { get; private set; }

    public string Whole => Copy(Start, End - Start);

    public bool Find(int from)
    {
        for (Start = from; Start <= text.Length; Start++)
        {
            _captures.Clear();
            End = isPlain ? After(pattern, Start) : Match(Start, IsAnchored ? 1 : 0);
            if (End != NoMatch || IsAnchored) return End != NoMatch;
        }
        return false;
    }

    /// <param name="orWhole">Whether to return the whole match if the pattern has no captures.</param>
    public LuaValue[] Captures(bool orWhole = true)
    {
        var captures = new LuaValue[int.Max(_captures.Count, orWhole ? 1 : 0)];
        for (var i = 0; i < captures.Length; i++) captures[i] = Captured(i);
        return captures;
    }

    public LuaValue Captured(int index)
    {
        if (index >= _captures.Count) return index == 0 ? Whole : throw call.Error("invalid capture index");
        var (start, length) = _captures[index];
        return length == Open ? throw call.Error("unfinished capture")
            : length == Place ? start + 1
            : (LuaValue)Copy(start, length);
    }

    private static bool IsOfClass(char c, char name) => char.ToLowerInvariant(name) switch
    {
        'a' => char.IsAsciiLetter(c),
        'c' => c is < ' ' or '\x7f',
        'd' => char.IsAsciiDigit(c),
        'l' => char.IsAsciiLetterLower(c),
        'p' => c is > ' ' and < '\x7f' && !char.IsAsciiLetterOrDigit(c),
        's' => c is ' ' or (>= '\t' and <= '\r'),
        'u' => char.IsAsciiLetterUpper(c),
        'w' => char.IsAsciiLetterOrDigit(c),
        'x' => char.IsAsciiHexDigit(c),
        'z' => c == 0,
        _ => (bool?)null,
    } is { } isIn ? isIn != char.IsUpper(name) : c == name;

    private static bool IsIn(char c, ReadOnlySpan<char> item)
    {
        if (item is ['%', var name]) return IsOfClass(c, name);
        if (item is [var literal]) return literal == '.' || literal == c;
        var isNegated = item[1] == '^';
        for (var rest = item[(isNegated ? 2 : 1)..^1]; !rest.IsEmpty;)
        {
            var (isIn, length) = rest switch
            {
                ['%', var inner, ..] => (IsOfClass(c, inner), 2),
                [var low, '-', var high, ..] => (c >= low && c <= high, 3),
                _ => (c == rest[0], 1),
            };
            if (isIn) return !isNegated;
            rest = rest[length..];
        }
        return isNegated;
    }

    private string Copy(int start, int length)
    {
        call.Budget.Reserve(length);
        return text.Substring(start, length);
    }

    private void Step(int steps) => call.Budget.Spend(steps);

    /// <param name="at">The current position in the text.</param>
    /// <param name="p">The current position in the pattern.</param>
    /// <returns>The position in the text at which the match ends, or NoMatch.</returns>
    private int Match(int at, int p)
    {
        while (at != NoMatch && p < pattern.Length)
        {
            Step(1);
            switch (pattern.AsSpan(p))
            {
                case ['(', ')', ..]: return Capture(at, p + 2, _captures.Count, (at, Place));
                case ['(', ..]: return Capture(at, p + 1, _captures.Count, (at, Open));
                case [')', ..]:
                    var open = _captures.FindLastIndex(capture => capture.Length == Open);
                    if (open < 0) throw call.Error("invalid pattern capture");
                    return Capture(at, p + 1, open, (_captures[open].Start, at - _captures[open].Start));
                case ['$']: return at == text.Length ? at : NoMatch;
                case ['%', 'b', var opening, var closing, ..]:
                    (at, p) = (Balanced(at, opening, closing), p + 4);
                    continue;
                case ['%', 'f', '[', ..]:
                    var set = ItemAt(p + 2);
                    if (IsIn(at > 0 ? text[at - 1] : '\0', set) || !IsIn(at < text.Length ? text[at] : '\0', set))
                        return NoMatch;
                    p += 2 + set.Length;
                    continue;
                case ['%', 'b', ..]: throw call.Error("unbalanced pattern");
                case ['%', 'f', ..]: throw call.Error("missing '[' after '%f' in pattern");
                case ['%', >= '0' and <= '9' and var digit, ..]:
                    if (digit == '0' || digit - '1' >= _captures.Count || _captures[digit - '1'].Length == Open)
                        throw call.Error("invalid capture index");
                    var (start, length) = _captures[digit - '1'];
                    (at, p) = (length == Place ? NoMatch : After(text.AsSpan(start, length), at), p + 2);
                    continue;
            }
            var item = ItemAt(p);
            p += item.Length;
            if (p < pattern.Length && pattern[p] is '*' or '+' or '-' or '?') return Repeated(at, item, p);
            at = Fits(at, item) ? at + 1 : NoMatch;
        }
        return at;
    }

    private int Repeated(int at, ReadOnlySpan<char> item, int p)
    {
        var (end, how) = (at, pattern[p]);
        if (how == '-')
            for (; ; end++)
                if (Match(end, p + 1) is var shortest && (shortest != NoMatch || !Fits(end, item)))
                    return shortest;
        while ((how != '?' || end == at) && Fits(end, item)) end++;
        for (; end >= at + (how == '+' ? 1 : 0); end--)
            if (Match(end, p + 1) is not NoMatch and var longest)
                return longest;
        return NoMatch;
    }

    /// <summary>Opens or closes a capture, and undoes that if the rest does not match.</summary>
    private int Capture(int at, int p, int index, (int Start, int Length) capture)
    {
        if (index == MostCaptures) throw call.Error("too many captures");
        var isNew = index == _captures.Count;
        if (isNew) _captures.Add(capture);
        else _captures[index] = capture;
        var end = Match(at, p);
        if (end != NoMatch) return end;
        if (isNew) _captures.RemoveAt(index);
        else _captures[index] = (capture.Start, Open);
        return NoMatch;
    }

    private int Balanced(int at, char opening, char closing)
    {
        if (at == text.Length || text[at] != opening) return NoMatch;
        for (var open = 1; ++at < text.Length; Step(1))
            if ((open += text[at] == closing ? -1 : text[at] == opening ? 1 : 0) == 0)
                return at + 1;
        return NoMatch;
    }

    private int After(ReadOnlySpan<char> literal, int at)
    {
        var common = text.AsSpan(at).CommonPrefixLength(literal);
        Step(1 + (common / 16));
        return common == literal.Length ? at + common : NoMatch;
    }

    private bool Fits(int at, ReadOnlySpan<char> item)
    {
        Step(item.Length);
        return at < text.Length && IsIn(text[at], item);
    }

    /// <summary>The pattern item at a position: a character, a class such as %d, or a set in brackets.</summary>
    private ReadOnlySpan<char> ItemAt(int p)
    {
        var rest = pattern.AsSpan(p);
        if (rest is ['%']) throw call.Error("malformed pattern (ends with '%')");
        if (rest[0] != '[') return rest[..(rest[0] == '%' ? 2 : 1)];
        var end = rest is [_, '^', ..] ? 2 : 1;
        do end += end < rest.Length && rest[end] == '%' ? 2 : 1;
        while (end < rest.Length && rest[end] != ']');
        Step(end);
        return end < rest.Length ? rest[..(end + 1)] : throw call.Error("malformed pattern (missing ']')");
    }
}
