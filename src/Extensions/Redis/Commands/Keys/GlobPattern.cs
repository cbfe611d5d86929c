using System.Text;
using System.Text.Unicode;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Limits the work that one command or subscription may spend on matching glob patterns.</summary>
internal sealed class MatchBudget
{
    private long _steps = RedisLimits.MatchSteps;

    public void Allow(int bytes) => _steps += (long)bytes * RedisLimits.MatchStepsPerByte;

    public void Spend(int steps)
    {
        if ((_steps -= steps) < 0)
            throw new CommandException("ERR the pattern takes too many steps to match: use a shorter or simpler one");
    }
}

/// <summary>A pattern of KEYS, SCAN and PSUBSCRIBE, over bytes: *, ?, [a-z], [^a] and \ as an escape.</summary>
/// <param name="budget">Shared with the other patterns of its command, if there are any.</param>
internal sealed class GlobPattern(byte[] pattern, MatchBudget? budget = null)
{
    private readonly MatchBudget _budget = budget ?? new();

    private readonly byte[] _pattern = pattern.Length <= RedisLimits.PatternBytes
        ? pattern
        : throw new CommandException($"ERR the pattern is longer than {RedisLimits.PatternBytes} bytes");

    /// <summary>The literal text before the first wildcard, with which every match begins.</summary>
    public string Prefix
    {
        get
        {
            var literal = new List<byte>();
            for (var i = 0; i < _pattern.Length && !"*?["u8.Contains(_pattern[i]); i++)
                literal.Add(_pattern[i] == '\\' && i + 1 < _pattern.Length ? _pattern[++i] : _pattern[i]);
            // Drop an incomplete UTF-8 sequence at the end: a wildcard may stand in the middle of a character.
            var text = new char[literal.Count];
            Utf8.ToUtf16([.. literal], text, out _, out var length, replaceInvalidSequences: false);
            return new(text, 0, length);
        }
    }

    /// <summary>Whether the pattern could match some text with the given prefix.</summary>
    public bool MayMatchAfter(string beginning)
    {
        var at = 0;
        foreach (var one in Encoding.UTF8.GetBytes(beginning))
            if (at < _pattern.Length && _pattern[at] == '*') return true;
            else if (at == _pattern.Length || !MatchesOne(ref at, one)) return false;
        return true;
    }

    public bool Matches(string text) => Matches(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Whether the pattern matches the whole text. It backtracks only to the latest star, so it never takes exponential
    /// time.
    /// </summary>
    /// <exception cref="CommandException">The budget is used up.</exception>
    public bool Matches(ReadOnlySpan<byte> text)
    {
        var (at, afterStar, starEnd) = (0, -1, 0);
        _budget.Allow(text.Length);
        for (var i = 0; i < text.Length;)
        {
            _budget.Spend(1);
            if (at < _pattern.Length && _pattern[at] == '*') (afterStar, starEnd) = (++at, i);
            else if (at < _pattern.Length && MatchesOne(ref at, text[i])) i++;
            else if (afterStar < 0) return false;
            else (at, i) = (afterStar, ++starEnd);
        }
        return !_pattern.AsSpan(at).ContainsAnyExcept((byte)'*');
    }

    private bool MatchesOne(ref int at, byte one) => _pattern[at++] switch
    {
        (byte)'?' => true,
        (byte)'[' => IsInClass(ref at, one),
        (byte)'\\' when at < _pattern.Length => _pattern[at++] == one,
        var literal => literal == one,
    };

    private bool IsInClass(ref int at, byte one)
    {
        var isNegated = at < _pattern.Length && _pattern[at] == '^';
        var rest = _pattern.AsSpan(isNegated ? at + 1 : at);
        var isIn = false;
        while (rest is [not (byte)']', ..])
        {
            var (from, to, length) = rest switch
            {
                [(byte)'\\', var escaped, ..] => (escaped, escaped, 2),
                [var first, (byte)'-', var last, ..] => (Math.Min(first, last), Math.Max(first, last), 3),
                _ => (rest[0], rest[0], 1),
            };
            _budget.Spend(1);
            isIn |= one >= from && one <= to;
            rest = rest[length..];
        }
        at = _pattern.Length - Math.Max(rest.Length - 1, 0);
        return isIn != isNegated;
    }
}
