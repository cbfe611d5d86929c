using static OrleansKv.Redis.Lua.LuaExpression;

namespace OrleansKv.Redis.Lua;

/// <summary>
/// A transfer of control out of a statement: break, return, tail call or goto. The label is the goto's target, or else
/// the keyword.
/// </summary>
internal sealed class LuaJump(string label)
{
    public static readonly LuaJump Break = new("break");

    /// <summary>A return, whose results are on the stack.</summary>
    public static readonly LuaJump Return = new("return");

    /// <summary>A tail call, whose closure and arguments are on the stack.</summary>
    public static readonly LuaJump TailCall = new("return");

    public string Label => label;

    public LuaJump? OutsideLoop => this == Break ? null : this;
}

/// <summary>A node of the syntax tree that is executed (reference manual 5.1, section 2.4).</summary>
internal abstract class LuaStatement
{
    public abstract LuaJump? Run(LuaMachine lua);

    /// <summary>Pops values from the stack into new locals. Missing values are nil.</summary>
    private static void Declare(LuaMachine lua, LuaLocal[] locals, int first)
    {
        for (var i = 0; i < locals.Length; i++) locals[i].Declare(lua, first + i < lua.Top ? lua[first + i] : default);
        lua.Top = first;
    }

    /// <param name="labels">Maps each goto label to the index of the statement after it.</param>
    internal sealed class Block(LuaStatement[] statements, Dictionary<string, int>? labels = null) : LuaStatement
    {
        public override LuaJump? Run(LuaMachine lua)
        {
            lua.Budget.Spend();
            for (var next = 0; next < statements.Length;)
                if (statements[next++].Run(lua) is { } jump && labels?.TryGetValue(jump.Label, out next) != true)
                    return jump;
            return null;
        }
    }

    internal sealed class Jump(LuaJump jump) : LuaStatement
    {
        public override LuaJump Run(LuaMachine lua)
        {
            lua.Budget.Spend();
            return jump;
        }
    }

    internal sealed class Return(LuaExpression[] values) : LuaStatement
    {
        public override LuaJump Run(LuaMachine lua)
        {
            if (values is [Call call])
            {
                var at = call.Prepare(lua);
                if (lua.Callee(at, call.Callee) is LuaClosure) return LuaJump.TailCall;
                lua.Call(at, call.Callee);
            }
            else PushList(lua, values);
            return LuaJump.Return;
        }
    }

    /// <summary>
    /// A declaration of locals. With no locals, it represents a call statement, whose results are dropped.
    /// </summary>
    internal sealed class Declaration(LuaLocal[] locals, LuaExpression[] values) : LuaStatement
    {
        public override LuaJump? Run(LuaMachine lua)
        {
            PushList(lua, values);
            Declare(lua, locals, lua.Frame.Temporaries);
            return null;
        }
    }

    /// <summary>
    /// An assignment. It evaluates all expressions from left to right, and then assigns from right to left.
    /// </summary>
    internal sealed class Assignment(LuaExpression[] targets, LuaExpression[] values, int line) : LuaStatement
    {
        private readonly Variable? _only = targets is [Variable only] && values.Length == 1 ? only : null;

        /// <summary>The table and key expressions of each assignment target of the form t[k] or t.k.</summary>
        private readonly LuaExpression[] _operands =
            [.. targets.OfType<Member>().SelectMany(member => new[] { member.Left, member.Right })];

        public override LuaJump? Run(LuaMachine lua)
        {
            if (_only is not null) _only.Assign(lua, values[0].Evaluate(lua));
            else AssignAll(lua);
            return null;
        }

        private void AssignAll(LuaMachine lua)
        {
            var (first, results) = (lua.Top, lua.Top + _operands.Length);
            foreach (var operand in _operands) lua.Push(operand.Evaluate(lua));
            PushList(lua, values);
            lua.Adjust(results + targets.Length);
            for (var i = 0; i < _operands.Length; i++) lua[first + i] = _operands[i].Refresh(lua, lua[first + i]);
            lua.Line = line;
            for (int i = targets.Length - 1, at = results; i >= 0; i--)
                if (targets[i] is Member member) lua.Set(lua[at -= 2], lua[at + 1], lua[results + i], member.Left.Name);
                else ((Variable)targets[i]).Assign(lua, lua[results + i]);
            lua.Top = first;
        }
    }

    internal sealed class If((LuaExpression Condition, Block Body)[] branches, Block? otherwise) : LuaStatement
    {
        public override LuaJump? Run(LuaMachine lua)
        {
            foreach (var (condition, body) in branches)
                if (condition.Evaluate(lua).IsTrue)
                    return body.Run(lua);
            return otherwise?.Run(lua);
        }
    }

    /// <summary>A while loop, or a repeat-until loop.</summary>
    internal sealed class Loop(LuaExpression? condition, Block body, LuaExpression? until) : LuaStatement
    {
        public override LuaJump? Run(LuaMachine lua)
        {
            while (condition is null || condition.Evaluate(lua).IsTrue)
                if (body.Run(lua) is { } jump) return jump.OutsideLoop;
                else if (until is not null && until.Evaluate(lua).IsTrue) break;
            return null;
        }
    }

    internal sealed class NumericFor(LuaLocal counter, LuaExpression[] range, int line, Block body) : LuaStatement
    {
        public override LuaJump? Run(LuaMachine lua)
        {
            lua.Budget.Spend();
            var (from, to) = (range[0].Evaluate(lua), range[1].Evaluate(lua));
            var by = range.Length > 2 ? range[2].Evaluate(lua) : 1;
            lua.Line = line;
            var (start, limit, step) = (Number(from, "initial value"), Number(to, "limit"), Number(by, "step"));
            // Lua subtracts the step and adds it back, which can round the first value.
            for (var i = start - step + step; step > 0 ? i <= limit : i >= limit; i += step)
            {
                counter.Declare(lua, i);
                if (body.Run(lua) is { } jump) return jump.OutsideLoop;
            }
            return null;

            double Number(LuaValue value, string what) =>
                value.AsNumber() ?? throw lua.Error($"'for' {what} must be a number");
        }
    }

    internal sealed class GenericFor(LuaLocal[] locals, LuaExpression[] values, int line, Block body) : LuaStatement
    {
        private static readonly LuaName Generator = new("local", "(for generator)");

        public override LuaJump? Run(LuaMachine lua)
        {
            var at = lua.Top;
            PushList(lua, values);
            lua.Adjust(at + 3);
            var (state, control, iterator) = (lua[at + 1], lua[at + 2], lua.Take(at));
            while (true)
            {
                lua.Push([iterator, state, control]);
                lua.Line = line;
                lua.Call(at, iterator.Reference is LuaFunction ? Generator : null);
                Declare(lua, locals, at);
                if ((control = locals[0].Evaluate(lua)).IsNil) return null;
                if (body.Run(lua) is { } jump) return jump.OutsideLoop;
            }
        }
    }
}
