namespace OrleansKv.Redis.Lua;

/// <summary>Implements Lua's operators, with their coercions and metamethods.</summary>
internal static class LuaOperators
{
    /// <summary>Stands for the unary minus among the symbols of arithmetic.</summary>
    public const char Negate = '~';

    /// <summary>The longest chain of tables that refer to each other by __index or __newindex.</summary>
    private const int LongestChain = 100;

    public static double Compute(char symbol, double left, double right) => symbol switch
    {
        '+' => left + right,
        '-' => left - right,
        '*' => left * right,
        '/' => left / right,
        '%' => left - (double.Floor(left / right) * right),
        '^' => double.Pow(left, right),
        _ => -left,
    };

    /// <returns>The result; null if an operand is not numeric and neither has a metamethod for the operator.</returns>
    public static LuaValue? Compute(this LuaMachine lua, char symbol, LuaValue left, LuaValue right) =>
        left.AsNumber() is { } one && right.AsNumber() is { } other
            ? Compute(symbol, one, other)
            : lua.ByMetamethod(left, right, symbol switch
            {
                '+' => "__add",
                '-' => "__sub",
                '*' => "__mul",
                '/' => "__div",
                '%' => "__mod",
                '^' => "__pow",
                _ => "__unm",
            });

    /// <returns>Null if neither operand has the metamethod.</returns>
    public static LuaValue? ByMetamethod(this LuaMachine lua, LuaValue left, LuaValue right, string name)
    {
        var handler = lua.Metamethod(left, name) is { IsNil: false } first ? first : lua.Metamethod(right, name);
        return handler.IsNil ? default(LuaValue?) : lua.Invoke(handler, left, right);
    }

    public static bool AreEqual(this LuaMachine lua, LuaValue left, LuaValue right) =>
        left.Is(right) || lua.Compare(left, right, "__eq") == true;

    public static bool IsLess(this LuaMachine lua, LuaValue left, LuaValue right, bool orEqual = false)
    {
        if (left.IsNumber && right.IsNumber) return orEqual ? left.Number <= right.Number : left.Number < right.Number;
        if (left.String is { } one && right.String is { } other)
            return string.CompareOrdinal(one, other) < (orEqual ? 1 : 0);
        if (lua.Compare(left, right, orEqual ? "__le" : "__lt") is { } answer) return answer;
        if (orEqual && lua.Compare(right, left, "__lt") is { } opposite) return !opposite;
        throw lua.Error(left.TypeName == right.TypeName
            ? $"attempt to compare two {left.TypeName} values"
            : $"attempt to compare {left.TypeName} with {right.TypeName}");
    }

    public static LuaValue Get(this LuaMachine lua, LuaValue owner, LuaValue key, LuaName? name = null)
    {
        for (var links = 0; links < LongestChain; links++, name = null)
        {
            if (owner.Table is { } table && table[key] is { IsNil: false } value) return value;
            var handler = lua.Metamethod(owner, "__index");
            if (handler.IsNil) return owner.Table is null ? throw lua.TypeError("index", owner, name) : default;
            if (handler.Reference is LuaFunction) return lua.Invoke(handler, owner, key);
            (owner, key) = (handler, key.Hashed());
        }
        throw lua.Error("loop in gettable");
    }

    public static void Set(this LuaMachine lua, LuaValue owner, LuaValue key, LuaValue value, LuaName? name)
    {
        for (var links = 0; links < LongestChain; links++, name = null)
        {
            lua.Budget.Spend();
            var handler = lua.Metamethod(owner, "__newindex");
            if (owner.Table is { } table)
            {
                var isStored = handler.IsNil || !table[key].IsNil;
                table[lua.ValidKey(key)] = isStored ? value : default; // the key gets a slot either way
                if (isStored) return;
            }
            if (handler.Reference is LuaFunction)
            {
                lua.Invoke(handler, owner, key, value);
                return;
            }
            owner = handler.IsNil ? throw lua.TypeError("index", owner, name) : handler;
        }
        throw lua.Error("loop in settable");
    }

    public static LuaValue ValidKey(this LuaMachine lua, LuaValue key) => key.IsNil || double.IsNaN(key.Number)
        ? throw lua.Error($"table index is {(key.IsNil ? "nil" : "NaN")}")
        : key;

    /// <returns>Null unless both are tables with the same metamethod.</returns>
    private static bool? Compare(this LuaMachine lua, LuaValue left, LuaValue right, string name) =>
        left.Table?.Metatable is { } one && right.Table?.Metatable is { } other
        && one[name] is { IsNil: false } handler && handler.Is(other[name])
            ? lua.Invoke(handler, left, right).IsTrue
            : null;
}
