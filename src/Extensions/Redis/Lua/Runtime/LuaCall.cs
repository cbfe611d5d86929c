using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Lua;

/// <summary>A call of a library function: its arguments, counted from zero, and its results.</summary>
internal readonly struct LuaCall(LuaMachine lua, int first, LuaName? name)
{
    /// <summary>The most arguments and results that a library function has together, as in Redis.</summary>
    public const int MostValues = 8000;

    public LuaMachine Lua => lua;

    public ScriptBudget Budget => lua.Budget;

    public int Count { get; } = lua.Top - first;

    public LuaValue this[int index] => index < Count ? lua[first + index] : default;

    /// <summary>A library function with one result.</summary>
    public static LuaValue Function(Func<LuaCall, LuaValue> body) => Returning(call => call.Lua.Push(body(call)));

    /// <param name="body">Pushes any number of results.</param>
    public static LuaValue Returning(Action<LuaCall> body) => new Native(body);

    /// <summary>A stub for a function that Redis has and this port lacks. Calling it aborts the script.</summary>
    public static LuaValue Missing(string what) => Returning(_ => throw NotSupported(what));

    public static CommandException NotSupported(string what) =>
        CommandException.NotSupported($"{what} in a script", "see docs/redis.md, Scripts");

    public void Return(params ReadOnlySpan<LuaValue> results) => lua.Push(results);

    /// <summary>Pushes the arguments from an index on.</summary>
    public void PushFrom(int index) => lua.Repeat(first + index, Count - index);

    public bool Has(int index) => !this[index].IsNil;

    public LuaValue Any(int index) => index < Count ? this[index] : throw Bad(index, "value expected");

    public string Text(int index) => this[index].AsText() ?? throw Expected(index, "string");

    public double Number(int index)
    {
        if (this[index].IsNumber) return this[index].Number;
        Budget.Spend(); // a function may have thousands of arguments, each a long string
        return this[index].AsNumber() ?? throw Expected(index, "number");
    }

    public long Long(int index, long? otherwise = null) =>
        !Has(index) && otherwise is { } given ? given : LuaNumbers.Truncate(Number(index));

    /// <summary>Reads an argument as an integer, keeping the lowest 32 bits as Lua 5.1 does.</summary>
    public int Integer(int index, int? otherwise = null) => (int)Long(index, otherwise);

    public LuaTable Table(int index) => this[index].Table ?? throw Expected(index, "table");

    public LuaValue Callback(int index) => this[index].Reference as LuaFunction ?? throw Expected(index, "function");

    public LuaException Error(string message) => new(LuaMachine.Position(lua.LineAt(1)) + message);

    public LuaException Bad(int index, string why) => Error((name?.Kind == "method" ? index : index + 1) switch
    {
        0 => $"calling '{name!.Text}' on bad self ({why})",
        var number => $"bad argument #{number} to '{name?.Text ?? "?"}' ({why})",
    });

    private LuaException Expected(int index, string type) =>
        Bad(index, $"{type} expected, got {(index < Count ? this[index].TypeName : "no value")}");

    private sealed class Native(Action<LuaCall> body) : LuaFunction
    {
        public override int Run(LuaMachine lua, int first, LuaName? name)
        {
            var results = lua.Top;
            body(new(lua, first, name));
            return results;
        }
    }
}
