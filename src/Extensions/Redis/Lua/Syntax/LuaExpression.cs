using System.Runtime.CompilerServices;

namespace OrleansKv.Redis.Lua;

/// <summary>A node of the syntax tree that computes a value (reference manual 5.1, section 2.5).</summary>
/// <remarks>A node spends a step before it descends, which also keeps the thread's stack from overflowing.</remarks>
internal abstract class LuaExpression
{
    public virtual LuaName? Name => null;

    public abstract LuaValue Evaluate(LuaMachine lua);

    /// <summary>Pushes the first value of each expression, and all values of the last.</summary>
    public static void PushList(LuaMachine lua, LuaExpression[] list)
    {
        for (var i = 0; i < list.Length; i++)
            if (i == list.Length - 1 && list[i] is Multiple last) last.PushAll(lua);
            else lua.Push(list[i].Evaluate(lua));
    }

    /// <summary>
    /// Reads an operand again if it is a local. Lua reads a local only when it applies the operator, so in 'n + f()' it
    /// sees a change that f made to n.
    /// </summary>
    public LuaValue Refresh(LuaMachine lua, LuaValue earlier) => this is LuaLocal ? Evaluate(lua) : earlier;

    /// <summary>A local or an upvalue.</summary>
    internal abstract class Variable : LuaExpression
    {
        public abstract StrongBox<LuaValue> Box(LuaMachine lua);

        public override LuaValue Evaluate(LuaMachine lua) => Box(lua).Value;

        public virtual void Assign(LuaMachine lua, LuaValue value) => Box(lua).Value = value;
    }

    /// <summary>An expression with any number of values.</summary>
    internal abstract class Multiple : LuaExpression
    {
        public abstract void PushAll(LuaMachine lua);

        public sealed override LuaValue Evaluate(LuaMachine lua)
        {
            var at = lua.Top;
            PushAll(lua);
            return lua.Take(at);
        }
    }

    internal abstract class Binary(LuaExpression left, LuaExpression right, int line) : LuaExpression
    {
        public LuaExpression Left => left;

        public LuaExpression Right => right;

        public sealed override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var (one, other) = (left.Evaluate(lua), right.Evaluate(lua));
            lua.Line = line;
            return Apply(lua, left.Refresh(lua, one), other);
        }

        protected abstract LuaValue Apply(LuaMachine lua, LuaValue one, LuaValue other);
    }

    internal sealed class Constant(LuaValue value) : LuaExpression
    {
        public LuaValue Value { get; set; } = value.Hashed();

        public override LuaValue Evaluate(LuaMachine lua) => Value;
    }

    internal sealed class Globals : LuaExpression
    {
        public override LuaValue Evaluate(LuaMachine lua) => lua.Globals;
    }

    internal sealed class Upvalue(string name, int index) : Variable
    {
        public override LuaName Name { get; } = new("upvalue", name);

        public override StrongBox<LuaValue> Box(LuaMachine lua) => lua.Frame.Upvalues[index];
    }

    internal sealed class Varargs : Multiple
    {
        public override void PushAll(LuaMachine lua)
        {
            lua.Budget.Spend();
            lua.Repeat(lua.Frame.Locals - lua.Frame.Varargs, lua.Frame.Varargs);
        }
    }

    internal sealed class FirstValue(Multiple inner) : LuaExpression
    {
        public override LuaValue Evaluate(LuaMachine lua) => inner.Evaluate(lua);
    }

    internal sealed class Member(LuaExpression owner, LuaExpression key, int line) : Binary(owner, key, line)
    {
        public override LuaName Name { get; } =
            new(owner is Globals ? "global" : "field", (key as Constant)?.Value.String ?? "?");

        protected override LuaValue Apply(LuaMachine lua, LuaValue one, LuaValue other) =>
            lua.Get(one, other, Left.Name);
    }

    internal sealed class Arithmetic(char symbol, LuaExpression left, LuaExpression right, int line)
        : Binary(left, right, line)
    {
        public const string Action = "perform arithmetic on";

        protected override LuaValue Apply(LuaMachine lua, LuaValue one, LuaValue other) =>
            one.IsNumber && other.IsNumber
                ? LuaOperators.Compute(symbol, one.Number, other.Number)
                : lua.Compute(symbol, one, other) ?? throw (one.AsNumber() is null
                    ? lua.TypeError(Action, one, Left.Name)
                    : lua.TypeError(Action, other, Right.Name));
    }

    internal sealed class Comparison(string symbol, LuaExpression left, LuaExpression right, int line)
        : Binary(left, right, line)
    {
        protected override LuaValue Apply(LuaMachine lua, LuaValue one, LuaValue other) => symbol[0] switch
        {
            '=' => lua.AreEqual(one, other),
            '~' => !lua.AreEqual(one, other),
            '<' => lua.IsLess(one, other, orEqual: symbol.Length > 1),
            _ => lua.IsLess(other, one, orEqual: symbol.Length > 1),
        };
    }

    internal sealed class Logical(bool isAnd, LuaExpression left, LuaExpression right) : LuaExpression
    {
        public override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var first = left.Evaluate(lua);
            return first.IsTrue == isAnd ? right.Evaluate(lua) : first;
        }
    }

    internal sealed class Unary(string symbol, LuaExpression operand, int line) : LuaExpression
    {
        public override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var value = operand.Evaluate(lua);
            lua.Line = line;
            return symbol switch
            {
                "not" => !value.IsTrue,
                "#" => value.Table?.Length ?? value.String?.Length
                    ?? throw lua.TypeError("get length of", value, operand.Name),
                _ => lua.Compute(LuaOperators.Negate, value, value)
                    ?? throw lua.TypeError(Arithmetic.Action, value, operand.Name),
            };
        }
    }

    /// <summary>A chain of string concatenations, such as a .. b .. c, which is joined from right to left.</summary>
    internal sealed class Concat(LuaExpression[] operands, int line) : LuaExpression
    {
        public LuaExpression[] Operands => operands;

        public override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var first = lua.Top;
            foreach (var operand in operands) lua.Push(operand.Evaluate(lua));
            lua.Line = line;
            while (lua.Top > first + 1)
            {
                var texts = lua.Top;
                while (texts > first && IsText(lua[texts - 1])) texts--;
                lua.Push(lua.Top - texts > 1 ? Join(lua, texts) : JoinByMetamethod(lua, first));
            }
            return lua.Take(first);
        }

        private static bool IsText(LuaValue value) => value.IsNumber || value.String is not null;

        private static string Join(LuaMachine lua, int from)
        {
            var (texts, length) = (new string[lua.Top - from], 0L);
            for (var i = 0; i < texts.Length; i++) length += (texts[i] = lua[from + i].AsText()!).Length;
            lua.Budget.Reserve(length);
            lua.Top = from;
            return string.Concat(texts);
        }

        private LuaValue JoinByMetamethod(LuaMachine lua, int first)
        {
            var (right, left) = (lua.Take(lua.Top - 1), lua.Take(lua.Top - 1));
            var (culprit, index) = IsText(left) ? (right, lua.Top - first + 1) : (left, lua.Top - first);
            return lua.ByMetamethod(left, right, "__concat")
                ?? throw lua.TypeError("concatenate", culprit, operands[index].Name);
        }
    }

    /// <param name="method">The method name of a call with a colon; the target is then its first argument.</param>
    internal sealed class Call(LuaExpression target, string? method, LuaExpression[] arguments, int line) : Multiple
    {
        public LuaName? Callee { get; } = method is null ? target.Name : new("method", method);

        public override void PushAll(LuaMachine lua) => lua.Call(Prepare(lua), Callee);

        /// <summary>Pushes the function and its arguments, without calling it.</summary>
        /// <returns>The stack index of the function.</returns>
        public int Prepare(LuaMachine lua)
        {
            lua.Budget.Spend();
            var (at, value) = (lua.Top, target.Evaluate(lua));
            lua.Line = line;
            if (method is not null) lua.Push(lua.Get(value, method, target.Name));
            lua.Push(value);
            PushList(lua, arguments);
            lua.Line = line;
            return at;
        }
    }

    internal sealed class Function(LuaCode code, Variable[] captured) : LuaExpression
    {
        public override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var upvalues = new StrongBox<LuaValue>[captured.Length];
            for (var i = 0; i < upvalues.Length; i++) upvalues[i] = captured[i].Box(lua);
            return new LuaClosure(code, upvalues);
        }
    }

    /// <summary>
    /// A table constructor, "{...}". It sizes and fills the table exactly as Lua 5.1 does, because scripts can observe
    /// the layout: see <see cref="LuaTable"/>.
    /// </summary>
    internal sealed class Constructor((LuaExpression? Key, LuaExpression Value, int Line)[] fields) : LuaExpression
    {
        private const int ItemsAtATime = 50;

        private readonly int _keyed = Rounded(fields.Count(one => one.Key is not null));

        private readonly int _items =
            Rounded(fields.Count(one => one.Key is null) - (fields is [.., (null, Multiple, _)] ? 1 : 0));

        public override LuaValue Evaluate(LuaMachine lua)
        {
            lua.Budget.Spend();
            var (table, first, stored) = (new LuaTable(_items, _keyed), lua.Top, 0);
            for (var i = 0; i < fields.Length; i++)
            {
                var ((key, value, line), isLast) = (fields[i], i == fields.Length - 1);
                if (key is not null)
                {
                    var (index, item) = (key.Evaluate(lua), value.Evaluate(lua));
                    lua.Line = line;
                    lua.Set(table, key.Refresh(lua, index), item, null);
                }
                else if (isLast && value is Multiple rest) rest.PushAll(lua);
                else lua.Push(value.Evaluate(lua));
                if (lua.Top - first < (isLast ? 1 : ItemsAtATime)) continue;
                table.SetItems(stored, lua.From(first));
                (lua.Top, stored) = (first, stored + ItemsAtATime);
            }
            return table;
        }

        /// <summary>Rounds a size up to four significant bits, as Lua's encoding of table sizes does.</summary>
        private static int Rounded(int count) => count < 16 ? count : 2 * Rounded((count + 1) / 2);
    }
}
