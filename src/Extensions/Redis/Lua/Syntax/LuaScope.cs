using static OrleansKv.Redis.Lua.LuaExpression;

namespace OrleansKv.Redis.Lua;

/// <summary>What the parser knows about the function that it is reading.</summary>
internal sealed class LuaScope(LuaScope? outer, LuaLexer tokens)
{
    /// <summary>The most local variables, as in Lua.</summary>
    private const int MostLocals = 200;

    private readonly List<LuaLocal> _locals = [];
    private readonly List<Variable> _captured = [];
    private readonly Dictionary<string, Upvalue> _upvalues = [];

    /// <summary>The names of all locals declared so far, so that most lookups need not search the list.</summary>
    private readonly HashSet<string> _declared = [];

    private readonly List<Constant> _zeros = [];
    private readonly List<(string Label, int Locals)> _gotos = [];
    private int _slots;

    /// <summary>The number of visible locals. Lowering it ends the scope of the others.</summary>
    public int Locals
    {
        get => _locals.Count;
        set => _locals.RemoveRange(value, _locals.Count - value);
    }

    /// <summary>The number of gotos whose label has not been found yet.</summary>
    public int OpenGotos => _gotos.Count;

    public int Loops { get; set; }

    public bool HasVarargs { get; set; }

    public bool UsesVarargs { get; set; }

    public Variable[] Captured => [.. _captured];

    public LuaLocal Declare(string name)
    {
        if (Locals == MostLocals) throw tokens.Error($"function has more than {MostLocals} local variables");
        _locals.Add(new(name, Locals));
        _declared.Add(name);
        _slots = int.Max(_slots, Locals);
        return _locals[^1];
    }

    /// <returns>Null for a global.</returns>
    public Variable? Find(string name)
    {
        if (_declared.Contains(name) && _locals.FindLast(one => one.Name.Text == name) is { } local) return local;
        if (_upvalues.TryGetValue(name, out var known)) return known;
        if (outer?.Find(name) is not { } found) return null;
        (found as LuaLocal)?.IsCaptured = true;
        _captured.Add(found);
        return _upvalues[name] = new(name, _captured.Count - 1);
    }

    public Constant Literal(LuaValue value)
    {
        var constant = new Constant(value);
        if (value.Is(0)) _zeros.Add(constant);
        return constant;
    }

    /// <summary>
    /// Folds arithmetic on two constants, or returns null where Lua's compiler would not. This affects the sign of zero
    /// constants: see <see cref="End"/>.
    /// </summary>
    public Constant? Fold(char symbol, LuaExpression left, LuaExpression right)
    {
        if (left is not Constant { Value.IsNumber: true } one) return null;
        if (one.Value.Is(0))
        {
            // Move this zero to the end: Lua adds a left operand to its constants only after the right one.
            _zeros.RemoveAt(_zeros.LastIndexOf(one));
            _zeros.Add(one);
        }
        if (right is not Constant { Value.IsNumber: true } other) return null;
        var result = LuaOperators.Compute(symbol, one.Value.Number, other.Value.Number);
        if (double.IsNaN(result) || (symbol == '/' && other.Value.Is(0))) return null;
        while (_zeros is [.., var last] && (last == one || last == other)) _zeros.RemoveAt(_zeros.Count - 1);
        return Literal(result);
    }

    public LuaJump Goto(string label)
    {
        _gotos.Add((label, Locals));
        return new(label);
    }

    /// <summary>
    /// Matches a block's pending gotos, which start at index <paramref name="first"/>, to its labels. Unmatched ones
    /// are left to the enclosing block.
    /// </summary>
    /// <param name="localsAt">The number of locals that are visible at a label; null if the block lacks it.</param>
    /// <param name="locals">The number that were visible before the block.</param>
    public void Resolve(int first, Func<string, int?> localsAt, int locals)
    {
        var inner = _gotos[first..];
        _gotos.RemoveRange(first, inner.Count);
        foreach (var (label, visible) in inner)
            if (localsAt(label) is not { } needed) _gotos.Add((label, locals));
            else if (needed > visible) throw tokens.Error($"<goto {label}> jumps into the scope of a local");
    }

    public LuaCode End(LuaLocal[] parameters, LuaStatement body, LuaLocal? arg)
    {
        if (_gotos is [var (label, _), ..]) throw tokens.Error($"no visible label '{label}' for <goto>");
        // Lua 5.1 keeps equal constants of a function once, so the first of 0 and -0 stands for both.
        foreach (var zero in _zeros) zero.Value = _zeros[0].Value;
        return new(parameters, body, _slots, arg, FillsArg: !UsesVarargs);
    }
}
