using System.Collections.Frozen;
using System.Text;
using Lua;
using Lua.Standard;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>The global functions of Lua 5.1 that a script may use, and the library table.</summary>
internal static class LuaBasics
{
    /// <summary>The most values that a function returns, as in Redis.</summary>
    public const int MostResults = 8000;

    /// <summary>An exception takes as long as so many instructions.</summary>
    private const int ErrorSteps = 2000;

    private static readonly LuaFunction Unpack = Returning("unpack", call =>
    {
        var (table, first) = (call.Table(0), call.Integer(1, 1));
        var count = long.Max((call.Has(2) ? call.Integer(2) : table.ArrayLength) + 1L - first, 0);
        return count < MostResults
            ? call.Context.Return([.. Enumerable.Range(0, (int)count).Select(i => table[(double)first + i])])
            : throw call.Error("too many results to unpack");
    });

    /// <summary>Nothing that loads code, prints, or reaches the collector.</summary>
    public static readonly FrozenDictionary<string, LuaFunction> Globals = BasicLibrary.Instance.Functions
        .Where(one => one.Name is "assert" or "getmetatable" or "ipairs" or "next" or "pairs" or "rawequal"
            or "rawget" or "rawset" or "select" or "setmetatable" or "type")
        .Select(one => one.Name is "pairs" or "ipairs" ? Guarded(one) : one)
        .Concat(
        [
            Unpack,
            Function("tostring", call => call.Count > 0 ? ToText(call, call[0]) : throw call.Bad(0, "value expected")),
            Function("error", Raise),
            Function("tonumber", ToNumber),
            Returning("pcall", call => call.Context.Return(Protected(call, call.Context.Arguments[1..], null))),
            Returning("xpcall", call => call.Context.Return(Protected(call, [], call[1]))),
        ])
        .ToFrozenDictionary(function => function.Name);

    public static readonly LuaFunction[] Table =
    [
        Unpack,
        Function("concat", Concat),
        Function("getn", call => call.Table(0).ArrayLength),
        Function("maxn", call => call.Table(0).Where(pair => pair.Key.Type == LuaValueType.Number)
            .Select(pair => pair.Key.Read<double>()).Append(0).Max()),
        Returning("insert", Insert),
        Returning("remove", Remove),
        Returning("sort", Sort),
    ];

    /// <summary>What a script sees of an exception: the value that was raised, or a message with the line.</summary>
    public static (LuaValue Error, int Line) ErrorOf(Exception e)
    {
        if (e is not LuaRuntimeException raised) return (e.Message, 0);
        var line = raised.LuaTraceback?.LastLine ?? 0;
        var error = raised.InnerException is { } inner ? inner.Message : raised.ErrorObject;
        return (TextOf(error) is { } text && e is not BareError ? $"user_script:{line}: {text}" : error, line);
    }

    /// <summary>An error of a command is a table, which pcall turns into its text, as it does in Redis.</summary>
    private static LuaValue[] Protected(LuaCall call, ReadOnlySpan<LuaValue> arguments, LuaValue? handler)
    {
        LuaValue error;
        try
        {
            return [true, .. call.Invoke(call[0], [.. arguments])];
        }
        catch (Exception e) when (e is not OutOfMemoryException && Budget.Stop is null)
        {
            error = ErrorOf(e).Error;
        }
        Budget.Spend(ErrorSteps);
        if (handler is { } given) return [false, call.Invoke(given, error).FirstOrDefault()];
        return [false, error.TryRead<LuaTable>(out var table) && TextOf(table["err"]) is { } text ? text : error];
    }

    private static LuaValue Raise(LuaCall call) =>
        throw (call.Integer(1, 1) == 0 ? new BareError(call.Context.State, call[0]) : call.Error(call[0]));

    private static LuaValue ToText(LuaCall call, LuaValue value) =>
        value.TryRead<LuaTable>(out var table) && table.Metatable?.TryGetValue("__tostring", out var own) == true
            ? call.Invoke(own, value).FirstOrDefault()
            : TextOf(value) ?? value.ToString();

    private static LuaValue ToNumber(LuaCall call) => call.Integer(1, 10) switch
    {
        10 => NumberOf(call[0]),
        >= 2 and <= 36 and var radix => LuaNumbers.Parse(call.Text(0), radix),
        _ => throw call.Bad(1, "base out of range"),
    } ?? LuaValue.Nil;

    private static LuaValue Concat(LuaCall call)
    {
        var (table, separator, text) = (call.Table(0), call.Has(1) ? call.Text(1) : "", new StringBuilder());
        for (long i = call.Integer(2, 1), last = call.Integer(3, table.ArrayLength); i <= last; i++)
        {
            var part = TextOf(table[i]) ?? throw call.Error($"invalid value (at index {i}) in table for 'concat'");
            Budget.Reserve((long)text.Length + part.Length + separator.Length);
            text.Append(part).Append(i < last ? separator : "");
        }
        return text.ToString();
    }

    private static int Insert(LuaCall call)
    {
        if (call.Count is not (2 or 3)) throw call.Error("wrong number of arguments to 'insert'");
        var (table, end) = (call.Table(0), call.Table(0).ArrayLength + 1);
        var at = call.Count == 3 ? call.Integer(1) : end;
        Budget.Spend(long.Max((long)end - at, 0));
        for (var i = end; i > at; i--) table[i] = table[i - 1];
        table[at] = call[call.Count - 1];
        return call.Context.Return();
    }

    private static int Remove(LuaCall call)
    {
        var (table, length) = (call.Table(0), call.Table(0).ArrayLength);
        var at = call.Integer(1, length);
        return at < 1 || at > length ? call.Context.Return() : call.Context.Return(table.RemoveAt(at));
    }

    private static int Sort(LuaCall call)
    {
        var (table, less) = (call.Table(0), call[1]);
        // Always through a function of ours, so that each comparison is counted.
        var counted = Function("compare", pair => less.Type == LuaValueType.Nil
            ? Ended(pair.Context.State.LessThanAsync(pair[0], pair[1]))
            : pair.Invoke(less, pair[0], pair[1]).FirstOrDefault());
        call.Invoke(TableLibrary.Instance.Functions.First(one => one.Name == "sort").Func, table, counted);
        return call.Context.Return();
    }

    /// <summary>Raised with the level 0: its message gets no position.</summary>
    private sealed class BareError(LuaState state, LuaValue error) : LuaRuntimeException(state, error);
}
