using System.Runtime.CompilerServices;

namespace OrleansKv.Redis.Lua;

/// <summary>The state of one run of a script: its globals, its stack of values, and the calls in progress.</summary>
internal sealed class LuaMachine(LuaTable globals, ScriptBudget budget)
{
    private const int DeepestCalls = 1000;
    private const int LargestStack = 65_536;

    /// <summary>The steps charged for a caught error, which reflect the cost of a .NET exception.</summary>
    private const int ErrorSteps = 2000;

    /// <summary>
    /// The call stack. Each entry has the source line that made the call, and the number of tail calls that have since
    /// replaced the called function.
    /// </summary>
    private readonly List<(int Line, int TailCalls)> _calls = [];

    private LuaValue[] _stack = new LuaValue[32];
    private LuaFrame _frame;

    public LuaTable Globals => globals;

    public ScriptBudget Budget => budget;

    public LuaTable StringMetatable { get; } = new(0, 1) { ["__index"] = globals["string"] };

    /// <summary>The number of values on the stack.</summary>
    public int Top { get; set; }

    /// <summary>
    /// The current source line, for error messages; zero in a library function. Set before anything that may fail or
    /// call.
    /// </summary>
    public int Line { get; set; }

    /// <summary>The frame of the innermost function that is written in Lua.</summary>
    public ref LuaFrame Frame => ref _frame;

    public LuaValue this[int index]
    {
        get => _stack[index];
        set => _stack[index] = value;
    }

    public static string Position(int line) => line > 0 ? $"user_script:{line}: " : "";

    /// <summary>The stack from an index to the top. The span is valid only until the next push.</summary>
    public Span<LuaValue> From(int index) => _stack.AsSpan(index, Top - index);

    public void Push(LuaValue value)
    {
        if (Top == _stack.Length) Grow();
        _stack[Top++] = value;
    }

    public void Push(ReadOnlySpan<LuaValue> values)
    {
        foreach (var value in values) Push(value);
    }

    /// <summary>Pushes copies of values that are on the stack.</summary>
    public void Repeat(int first, int count) => Push(_stack.AsSpan(first, count));

    /// <summary>Sets the height of the stack, by dropping values or padding with nil.</summary>
    public void Adjust(int top)
    {
        while (Top < top) Push(LuaValue.Nil);
        Top = top;
    }

    /// <summary>
    /// Removes the stack values from index <paramref name="to"/> to just below <paramref name="from"/>, and shifts the
    /// values above them down.
    /// </summary>
    public void Lower(int from, int to)
    {
        while (from < Top) _stack[to++] = _stack[from++];
        Top = to;
    }

    /// <summary>Drops the values from an index on.</summary>
    /// <returns>The first of them, or nil.</returns>
    public LuaValue Take(int index)
    {
        var value = index < Top ? _stack[index] : default;
        Top = index;
        return value;
    }

    /// <summary>Replaces a function on the stack, and the arguments above it, with its results.</summary>
    public void Call(int at, LuaName? name = null)
    {
        budget.Spend();
        var (function, line) = (Callee(at, name), Line);
        if (_calls.Count > DeepestCalls) throw budget.TooDeep();
        _calls.Add((line, 0));
        Line = 0;
        Lower(function.Run(this, at + 1, name), at);
        _calls.RemoveAt(_calls.Count - 1);
        Line = line;
    }

    /// <summary>
    /// Like <see cref="Call"/>, but on a Lua error returns false, and leaves the error value instead of the results.
    /// </summary>
    public bool TryCall(int at)
    {
        var (frame, line, calls) = (_frame, Line, _calls.Count);
        try
        {
            Call(at);
            return true;
        }
        catch (LuaException e)
        {
            (_frame, Line, _stack[at], Top) = (frame, line, e.Value, at + 1);
            _calls.RemoveRange(calls, _calls.Count - calls);
        }
        budget.Spend(ErrorSteps);
        return false;
    }

    /// <returns>The first result.</returns>
    public LuaValue Invoke(LuaValue function, params ReadOnlySpan<LuaValue> arguments)
    {
        var at = Top;
        Push(function);
        Push(arguments);
        Call(at);
        return Take(at);
    }

    /// <summary>
    /// Returns the function to call for the value at a stack index. For a value with __call, that is the metamethod,
    /// and the value becomes its first argument.
    /// </summary>
    public LuaFunction Callee(int at, LuaName? name)
    {
        if (_stack[at].Reference is LuaFunction function) return function;
        if (Metamethod(_stack[at], "__call").Reference is not LuaFunction handler)
            throw TypeError("call", _stack[at], name);
        Push(LuaValue.Nil);
        From(at)[..^1].CopyTo(From(at + 1));
        _stack[at] = handler;
        return handler;
    }

    public void AddRoots(LuaCensus census)
    {
        census.Add([globals, StringMetatable]);
        census.Add(From(0));
        census.AddVariables(_frame.Upvalues);
    }

    public void NoteTailCall() => _calls[^1] = (_calls[^1].Line, _calls[^1].TailCalls + 1);

    /// <param name="level">1 is the caller of the running function, 2 its caller, and so on.</param>
    /// <returns>The source line at that level of the call stack; zero if it is not known.</returns>
    public int LineAt(int level)
    {
        for (var i = _calls.Count - 1; i >= 0 && level > 0; i--)
            if ((level -= 1 + _calls[i].TailCalls) == 0)
                return _calls[i].Line;
        return 0;
    }

    /// <summary>The line of an error that nothing has caught.</summary>
    public int LineOfError() => Line > 0 ? Line : _calls.FindLast(call => call.Line > 0).Line;

    public LuaTable? MetatableOf(LuaValue value) => value.String is null ? value.Table?.Metatable : StringMetatable;

    public LuaValue Metamethod(LuaValue value, string name) => MetatableOf(value) is { } table ? table[name] : default;

    public LuaException Error(string message) => new(Position(Line) + message);

    public LuaException TypeError(string action, LuaValue value, LuaName? name) => Error(name is null
        ? $"attempt to {action} a {value.TypeName} value"
        : $"attempt to {action} {name.Kind} '{name.Text}' (a {value.TypeName} value)");

    private void Grow() => Array.Resize(ref _stack, Top < LargestStack ? 2 * Top : throw budget.TooDeep());
}

/// <summary>Where a running function finds its variables.</summary>
/// <param name="Locals">The stack index of the first local variable.</param>
/// <param name="Temporaries">The index after the last local, where the top is between statements.</param>
/// <param name="Varargs">The number of extra arguments, which are just below the locals.</param>
internal readonly record struct LuaFrame(int Locals, int Temporaries, int Varargs, StrongBox<LuaValue>[] Upvalues);
