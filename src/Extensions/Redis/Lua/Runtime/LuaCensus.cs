using System.Runtime.CompilerServices;

namespace OrleansKv.Redis.Lua;

/// <summary>Estimates the memory of the values that a script can still reach.</summary>
internal sealed class LuaCensus
{
    private const int ValueBytes = 16;

    /// <summary>The size of a table or a function without its contents.</summary>
    private const int ObjectBytes = 96;

    private const int StringBytes = 24;

    /// <summary>
    /// The length from which a shared string is counted only once. Tracking a shorter one would cost as much memory as
    /// the string itself.
    /// </summary>
    private const int SharedLength = 16;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<LuaObject> _open = [];
    private long _bytes;

    /// <param name="addRoots">Adds the values from which all others are reached.</param>
    public static long BytesOf(Action<LuaCensus> addRoots)
    {
        var census = new LuaCensus();
        addRoots(census);
        while (census._open.TryPop(out var next)) next.AddContents(census);
        return census._bytes;
    }

    /// <summary>Counts the reference to a value, and the value itself unless it was counted before.</summary>
    public void Add(LuaValue value)
    {
        _bytes += ValueBytes;
        switch (value.Reference)
        {
            case string text when text.Length < SharedLength || _seen.Add(text):
                _bytes += StringBytes + ((long)text.Length * sizeof(char));
                break;
            case LuaObject one when _seen.Add(one):
                _bytes += ObjectBytes;
                _open.Push(one);
                break;
            case StrongBox<LuaValue> variable:
                Add(variable.Value);
                break;
        }
    }

    public void Add(ReadOnlySpan<LuaValue> values)
    {
        foreach (var value in values) Add(value);
    }

    public void AddVariables(ReadOnlySpan<StrongBox<LuaValue>> variables)
    {
        foreach (var variable in variables) Add(LuaValue.Of(variable));
    }
}
