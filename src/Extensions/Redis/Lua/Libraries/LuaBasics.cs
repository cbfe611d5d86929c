using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The global functions of Lua 5.1, except those that load code, print, or reach the collector.</summary>
internal static class LuaBasics
{
    private static readonly LuaValue NextPair = Returning(Next);

    private static readonly LuaValue NextItem = Returning(call =>
    {
        var index = call.Integer(1) + 1;
        if (call.Table(0)[index] is { IsNil: false } item) call.Return(index, item);
    });

    private static readonly LuaTable Globals = new(0, 32)
    {
        ["_VERSION"] = "Lua 5.1",
        ["assert"] = Returning(Assert),
        ["error"] = Returning(Raise),
        ["getmetatable"] = Function(call =>
            Protection(call) is { IsNil: false } shown ? shown : call.Lua.MetatableOf(call.Any(0))),
        ["ipairs"] = Returning(call => call.Return(NextItem, call.Table(0), 0)),
        ["next"] = Returning(Next),
        ["pairs"] = Returning(call => call.Return(NextPair, call.Table(0), LuaValue.Nil)),
        ["pcall"] = Returning(Protect),
        ["rawequal"] = Function(call => call.Any(0).Is(call.Any(1))),
        ["rawget"] = Function(call => call.Table(0)[call.Any(1)]),
        ["rawset"] = Function(RawSet),
        ["select"] = Returning(Select),
        ["setmetatable"] = Function(SetMetatable),
        ["tonumber"] = Function(ToNumber),
        ["tostring"] = Function(call => call.Lua.Metamethod(call.Any(0), "__tostring") is { IsNil: false } own
            ? call.Lua.Invoke(own, call[0])
            : call[0].ToString()),
        ["type"] = Function(call => call.Any(0).TypeName),
        ["unpack"] = LuaLists.Library["unpack"],
        ["xpcall"] = Returning(ProtectWithHandler),
    };

    /// <summary>
    /// Creates the global table of one script run, with the standard libraries. Changes to them affect no other run.
    /// </summary>
    public static LuaTable NewGlobals(Func<Random> newRandom)
    {
        var globals = Globals.Borrow();
        globals["_G"] = globals;
        globals["bit"] = LuaBits.Library.Borrow();
        globals["cjson"] = LuaJson.Library.Borrow();
        globals["math"] = LuaMath.NewLibrary(newRandom);
        globals["string"] = LuaStrings.Library.Borrow();
        globals["table"] = LuaLists.Library.Borrow();
        return globals;
    }

    private static void Assert(LuaCall call)
    {
        if (!call.Any(0).IsTrue) throw call.Error(call.Has(1) ? LuaValue.UpToZero(call.Text(1)) : "assertion failed!");
        call.PushFrom(0);
    }

    private static void Raise(LuaCall call) => throw new LuaException(
        call.Integer(1, 1) is > 0 and var level && call[0].AsText() is { } text
            ? LuaMachine.Position(call.Lua.LineAt(level)) + text
            : call[0]);

    private static void Next(LuaCall call)
    {
        var at = call.Table(0).After(call[1]) ?? throw call.Lua.Error("invalid key to 'next'");
        if (call.Table(0).Next(ref at) is ({ IsNil: false } key, var value)) call.Return(key, value);
        else call.Return(LuaValue.Nil);
    }

    private static void Protect(LuaCall call)
    {
        var (lua, status) = (call.Lua, call.Lua.Top);
        call.Return(true, call.Any(0));
        call.PushFrom(1);
        if (lua.TryCall(status + 1)) return;
        lua[status] = false;
        if (lua[status + 1].Table is not { } error) return;
        // As in Redis, an error table whose 'err' is text is replaced by that text. Any other 'err' becomes an extra
        // result.
        var text = lua.Get(error, "err");
        if (text.AsText() is not null) lua.Top--;
        lua.Push(text);
    }

    private static void ProtectWithHandler(LuaCall call)
    {
        var (lua, status, handler) = (call.Lua, call.Lua.Top, call.Any(1));
        call.Return(true, call[0]);
        if (lua.TryCall(status + 1)) return;
        lua[status] = false;
        if (handler.Reference is not LuaFunction) lua[status + 1] = "error in error handling";
        else
            do call.Return(handler, lua.Take(status + 1)); // it handles its own errors, too
            while (!lua.TryCall(status + 1));
        lua.Adjust(status + 2);
    }

    private static LuaValue RawSet(LuaCall call)
    {
        var (table, key, value) = (call.Table(0), call.Any(1), call.Any(2));
        table[call.Lua.ValidKey(key)] = value;
        return table;
    }

    private static void Select(LuaCall call)
    {
        if (call[0].String is ['#', ..]) call.Return(call.Count - 1);
        else
            call.PushFrom(call.Integer(0) switch
            {
                > 0 and var index => int.Min(index, call.Count),
                < 0 and var index when call.Count + index > 0 => call.Count + index,
                _ => throw call.Bad(0, "index out of range"),
            });
    }

    private static LuaValue Protection(LuaCall call) => call.Lua.Metamethod(call[0], "__metatable");

    private static LuaValue SetMetatable(LuaCall call)
    {
        var table = call.Table(0);
        if (call.Count < 2 || call[1] is { IsNil: false, Table: null }) throw call.Bad(1, "nil or table expected");
        if (!Protection(call).IsNil) throw call.Error("cannot change a protected metatable");
        table.Metatable = call[1].Table;
        return table;
    }

    private static LuaValue ToNumber(LuaCall call)
    {
        var radix = call.Integer(1, 10);
        if (radix == 10) return call.Any(0).AsNumber() ?? LuaValue.Nil;
        var text = call.Text(0);
        if (radix is < 2 or > 36) throw call.Bad(1, "base out of range");
        call.Budget.Spend(text.Length);
        return LuaNumbers.Parse(text, radix) ?? LuaValue.Nil;
    }
}
