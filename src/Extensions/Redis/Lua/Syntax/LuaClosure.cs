using System.Runtime.CompilerServices;

namespace OrleansKv.Redis.Lua;

/// <summary>A compiled function. It does not change after parsing, so all runs share it.</summary>
/// <param name="Slots">The most locals that it has at a time.</param>
/// <param name="Arg">The local 'arg' of a function with "...".</param>
/// <param name="FillsArg">
/// Whether 'arg' gets a table of the extra arguments. It does if the body never uses "..."; otherwise it is nil.
/// </param>
internal sealed record LuaCode(LuaLocal[] Parameters, LuaStatement Body, int Slots, LuaLocal? Arg, bool FillsArg);

/// <summary>A local variable. If a closure captures it, its slot holds a box with the value.</summary>
internal sealed class LuaLocal(string name, int slot) : LuaExpression.Variable
{
    public override LuaName Name { get; } = new("local", name);

    public bool IsCaptured { get; set; }

    public override StrongBox<LuaValue> Box(LuaMachine lua) =>
        (StrongBox<LuaValue>)lua[lua.Frame.Locals + slot].Reference!;

    public override LuaValue Evaluate(LuaMachine lua) => IsCaptured ? Box(lua).Value : lua[lua.Frame.Locals + slot];

    public override void Assign(LuaMachine lua, LuaValue value)
    {
        if (IsCaptured) Box(lua).Value = value;
        else Declare(lua, value);
    }

    /// <summary>
    /// Initializes the local. A captured one gets a new box, since each execution of a declaration creates a new
    /// variable.
    /// </summary>
    public void Declare(LuaMachine lua, LuaValue value) =>
        lua[lua.Frame.Locals + slot] = IsCaptured ? LuaValue.Of(new StrongBox<LuaValue>(value)) : value;
}

/// <summary>A function that is written in Lua, with the variables that it has captured.</summary>
internal sealed class LuaClosure(LuaCode code, StrongBox<LuaValue>[] upvalues) : LuaFunction
{
    public override int Run(LuaMachine lua, int first, LuaName? name)
    {
        var caller = lua.Frame;
        for (var next = this; next.Enter(lua, first) == LuaJump.TailCall; lua.NoteTailCall())
        {
            next = (LuaClosure)lua[lua.Frame.Temporaries].Reference!;
            lua.Lower(lua.Frame.Temporaries + 1, first);
        }
        var results = lua.Frame.Temporaries;
        lua.Frame = caller;
        return results;
    }

    public override void AddContents(LuaCensus census) => census.AddVariables(upvalues);

    private LuaJump? Enter(LuaMachine lua, int first)
    {
        var named = code.Parameters.Length;
        var extra = code.Arg is null ? 0 : int.Max(lua.Top - first - named, 0);
        var locals = extra == 0 ? first : lua.Top;
        lua.Frame = new(locals, locals + code.Slots, extra, upvalues);
        lua.Adjust(lua.Frame.Temporaries);
        for (var i = 0; i < named; i++) code.Parameters[i].Declare(lua, lua[first + i]);
        code.Arg?.Declare(lua, code.FillsArg ? Packed(lua.From(locals - extra)[..extra]) : null);
        return code.Body.Run(lua);
    }

    private static LuaTable Packed(ReadOnlySpan<LuaValue> values)
    {
        var table = new LuaTable(values.Length, 1) { ["n"] = values.Length };
        table.SetItems(0, values);
        return table;
    }
}
