using System.Text;
using Lua;

namespace OrleansKv.Redis.Scripting;

/// <summary>A call of a library function by a script. A string of Lua has a character for each byte.</summary>
internal readonly struct LuaCall(LuaFunctionExecutionContext context, string name)
{
    /// <summary>Library functions that call each other use the stack of the thread.</summary>
    private const int DeepestNesting = 100;

    [ThreadStatic]
    private static int _nesting;

    [ThreadStatic]
    private static ScriptBudget? _budget;

    /// <summary>Of the script that runs on this thread. No library function ever waits.</summary>
    public static ScriptBudget Budget
    {
        get => _budget!;
        set => _budget = value;
    }

    public LuaFunctionExecutionContext Context => context;

    public int Count => context.ArgumentCount;

    public LuaValue this[int index] => index < Count ? context.Arguments[index] : LuaValue.Nil;

    public static LuaFunction Function(string name, Func<LuaCall, LuaValue> body) =>
        Returning(name, call => call.Context.Return(body(call)));

    /// <param name="body">Returns its results through the context, and their number.</param>
    public static LuaFunction Returning(string name, Func<LuaCall, int> body) => new(name, (context, _) =>
    {
        try
        {
            if (++_nesting > DeepestNesting) throw Budget.Exceeded("nested its calls too deeply");
            Budget.Spend(1 + (context.ArgumentCount / 8));
            return new(body(new(context, name)));
        }
        finally
        {
            _nesting--;
        }
    });

    /// <summary>For a function of the interpreter's own library that may call another.</summary>
    public static LuaFunction Guarded(LuaFunction function) =>
        Returning(function.Name, call => call.Context.Return(call.Invoke(function, [.. call.Context.Arguments])));

#pragma warning disable RS0030 // it has ended: see Budget
    public static T Ended<T>(ValueTask<T> call) => call.GetAwaiter().GetResult();
#pragma warning restore RS0030

    public static LuaTable TableOf(IEnumerable<LuaFunction> functions)
    {
        var table = new LuaTable(0, 16);
        foreach (var function in functions) table[function.Name[(function.Name.IndexOf('.') + 1)..]] = function;
        return table;
    }

    public static LuaTable ListOf(IReadOnlyList<LuaValue> values)
    {
        var list = new LuaTable(values.Count, 0);
        for (var i = 0; i < values.Count; i++) list[i + 1] = values[i];
        return list;
    }

    public static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static byte[] BytesOf(string text) => Encoding.Latin1.GetBytes(text);

    /// <returns>Null unless it is a string or a number.</returns>
    public static string? TextOf(LuaValue value) => value.Type switch
    {
        LuaValueType.String => value.Read<string>(),
        LuaValueType.Number => LuaNumbers.Print(value.Read<double>()),
        _ => null,
    };

    /// <returns>Null unless it is a number, or a string with one.</returns>
    public static double? NumberOf(LuaValue value) => value.Type switch
    {
        LuaValueType.String => LuaNumbers.Parse(value.Read<string>()),
        LuaValueType.Number => value.Read<double>(),
        _ => null,
    };

    public bool Has(int index) => this[index].Type != LuaValueType.Nil;

    public string Text(int index) => TextOf(this[index]) ?? throw Expected(index, "string");

    public double Number(int index) => NumberOf(this[index]) ?? throw Expected(index, "number");

    /// <summary>A fraction is cut off, as in Lua 5.1.</summary>
    public int Integer(int index, int? otherwise = null) =>
        !Has(index) && otherwise is { } given ? given : (int)Number(index);

    public LuaTable Table(int index) =>
        this[index].TryRead<LuaTable>(out var table) ? table : throw Expected(index, "table");

    public LuaValue[] Invoke(LuaValue function, params ReadOnlySpan<LuaValue> arguments) =>
        Ended(context.State.CallAsync(function, arguments));

    public Exception Error(LuaValue message) => new LuaRuntimeException(context.State, message);

    public Exception Bad(int index, string why) => Error($"bad argument #{index + 1} to '{name}' ({why})");

    private Exception Expected(int index, string type) =>
        Bad(index, $"{type} expected, got {(index < Count ? this[index].TypeToString() : "no value")}");
}
