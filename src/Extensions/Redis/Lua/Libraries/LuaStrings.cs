using System.Buffers;
using System.Text;
using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The library 'string'.</summary>
internal static class LuaStrings
{
    private static readonly SearchValues<char> Special = SearchValues.Create("^$*+?.([%-");
    private static readonly LuaValue AllMatches = Function(Matches);

    public static readonly LuaTable Library = new()
    {
        ["byte"] = Returning(Bytes),
        ["char"] = Function(call => string.Concat(Enumerable.Range(0, call.Count).Select(i =>
            call.Integer(i) is >= 0 and <= byte.MaxValue and var code
                ? (char)code
                : throw call.Bad(i, "invalid value")))),
        ["dump"] = Missing("string.dump"),
        ["find"] = Returning(call => Find(call, withPlace: true)),
        ["format"] = Function(LuaFormat.Format),
        ["gfind"] = AllMatches,
        ["gmatch"] = AllMatches,
        ["gsub"] = Returning(Substitute),
        ["len"] = Function(call => call.Text(0).Length),
        ["lower"] = Map((text, i) => char.IsAscii(text[i]) ? char.ToLowerInvariant(text[i]) : text[i]),
        ["match"] = Returning(call => Find(call, withPlace: false)),
        ["rep"] = Function(Repeat),
        ["reverse"] = Map((text, i) => text[^(i + 1)]),
        ["sub"] = Function(call => Part(call.Text(0), call.Long(1), call.Long(2, -1)).ToString()),
        ["upper"] = Map((text, i) => char.IsAscii(text[i]) ? char.ToUpperInvariant(text[i]) : text[i]),
    };

    /// <summary>Resolves a 1-based string position, where a negative one counts from the end.</summary>
    private static long Absolute(string text, long position) => position < 0 ? text.Length + position + 1 : position;

    private static ReadOnlySpan<char> Part(string text, long start, long end)
    {
        var (first, last) = (long.Max(Absolute(text, start), 1), long.Min(Absolute(text, end), text.Length));
        return first > last ? [] : text.AsSpan((int)(first - 1)..(int)last);
    }

    private static LuaValue Map(Func<string, int, char> at) => Function(call =>
        string.Create(call.Text(0).Length, call.Text(0), (result, text) =>
        {
            for (var i = 0; i < result.Length; i++) result[i] = at(text, i);
        }));

    private static void Bytes(LuaCall call)
    {
        var part = Part(call.Text(0), call.Long(1, 1), call.Long(2, call.Long(1, 1)));
        if (part.Length + call.Count > MostValues) throw call.Error("stack overflow (string slice too long)");
        foreach (var code in part) call.Return((double)code);
    }

    private static LuaValue Repeat(LuaCall call)
    {
        var (text, count) = (call.Text(0), int.Max(call.Integer(1), 0));
        call.Budget.Reserve((long)text.Length * count);
        return string.Create(text.Length * count, text, (all, one) =>
        {
            for (var at = 0; at < all.Length; at += one.Length) one.CopyTo(all[at..]);
        });
    }

    private static void Find(LuaCall call, bool withPlace)
    {
        var (text, wanted, start) = (call.Text(0), LuaValue.UpToZero(call.Text(1)), call.Long(2, 1));
        var isPlain = withPlace && (call[3].IsTrue || !wanted.AsSpan().ContainsAny(Special));
        var pattern = new LuaPattern(call, text, isPlain ? call.Text(1) : wanted, isPlain);
        if (!pattern.Find((int)long.Clamp(Absolute(text, start) - 1, 0, text.Length))) call.Return(LuaValue.Nil);
        else if (withPlace) call.Return([pattern.Start + 1, pattern.End, .. pattern.Captures(orWhole: false)]);
        else call.Return(pattern.Captures());
    }

    private static LuaValue Matches(LuaCall call)
    {
        var (text, wanted, from) = (call.Text(0), LuaValue.UpToZero(call.Text(1)), 0);
        var pattern = new LuaPattern(call, text, wanted is ['^', ..] ? '%' + wanted : wanted); // not an anchor here
        return Returning(next =>
        {
            if (!pattern.Find(from)) return;
            from = int.Max(pattern.End, pattern.Start + 1);
            next.Return(pattern.Captures());
        });
    }

    private static void Substitute(LuaCall call)
    {
        var (text, result, copied, count) = (call.Text(0), new StringBuilder(), 0, 0);
        var pattern = new LuaPattern(call, text, LuaValue.UpToZero(call.Text(1)));
        var (most, template) = (call.Integer(3, int.MaxValue), call[2].AsText());
        if (template is null && call[2].Reference is not LuaObject) throw call.Bad(2, "string/function/table expected");
        if (pattern.IsAnchored) most = int.Min(most, 1);
        for (var from = 0; count < most && pattern.Find(from); count++)
        {
            Append(call, result, text.AsSpan(copied..pattern.Start));
            if (template is not null) Expand(call, result, template, pattern);
            else Append(call, result, Replacement(call, pattern));
            (copied, from) = (pattern.End, int.Max(pattern.End, pattern.Start + 1));
        }
        Append(call, result, text.AsSpan(copied));
        call.Return(result.ToString(), count);
    }

    private static string Replacement(LuaCall call, LuaPattern match)
    {
        var value = call[2].Table is null
            ? call.Lua.Invoke(call[2], match.Captures())
            : call.Lua.Get(call[2], match.Captured(0));
        return !value.IsTrue
            ? match.Whole
            : value.AsText() ?? throw call.Error($"invalid replacement value (a {value.TypeName})");
    }

    private static void Expand(LuaCall call, StringBuilder result, string template, LuaPattern match)
    {
        call.Budget.Spend(template.Length);
        for (var i = 0; i < template.Length; i++)
            if (template[i] == '%' && ++i < template.Length && char.IsAsciiDigit(template[i]))
                Append(call, result, template[i] == '0' ? match.Whole : match.Captured(template[i] - '1').AsText());
            else result.Append(i < template.Length ? template[i] : '\0');
    }

    private static void Append(LuaCall call, StringBuilder result, ReadOnlySpan<char> part)
    {
        call.Budget.Reserve((long)result.Length + part.Length);
        result.Append(part);
    }
}
