using System.Numerics;

namespace OrleansKv.Redis.Lua;

/// <summary>
/// A Lua table with raw access: an array for the keys 1 to n, and a hash table for the others, whose collision chains
/// run through its own slots.
/// </summary>
/// <remarks>
/// The layout must be that of Lua 5.1, slot for slot, because scripts store what depends on it: the order of pairs and
/// of the members in cjson.encode, and the length of a list with holes.
/// </remarks>
internal sealed class LuaTable : LuaObject
{
    private const int None = -1;
    private const int ArrayBits = 26;

    private LuaValue[] _array = [];
    private Slot[] _slots = [];

    /// <summary>
    /// Where the downward search for a free hash slot continues. All slots from this index on have been used.
    /// </summary>
    private int _used;

    /// <summary>
    /// Whether the hash slots are shared with another table, and must be copied before the first write.
    /// </summary>
    private bool _isBorrowed;

    public LuaTable(int items = 0, int fields = 0) => Resize(items, fields);

    public LuaTable? Metatable { get; set; }

    /// <summary>
    /// The result of Lua's # operator: an index whose value is followed by nil. If there are several, the layout
    /// decides.
    /// </summary>
    public int Length
    {
        get
        {
            long present = 0, absent = _array.Length;
            if (_array is not [.., { IsNil: true }])
                for (present = absent++; !this[absent].IsNil; (present, absent) = (absent, 2 * absent))
                    if (2 * absent > int.MaxValue - 2)
                        return Items().Count();
            while (absent - present > 1)
                if ((present + absent) / 2 is var middle && this[middle].IsNil) absent = middle;
                else present = middle;
            return (int)present;
        }
    }

    /// <param name="key">
    /// The key. For a write it must be neither nil nor NaN, and it gets a slot even if the value is nil.
    /// </param>
    public LuaValue this[LuaValue key]
    {
        get => IsInArray(key) ? _array[(int)key.Number - 1]
            : Find(key.Hashed()) is not None and var at ? _slots[at].Value
            : default;
        set => Place(key) = value;
    }

    /// <summary>Creates a list with the same internal layout as if its items had been added one by one.</summary>
    public static LuaTable ListOf(ReadOnlySpan<LuaValue> items)
    {
        var isDense = true;
        foreach (var item in items) isDense &= !item.IsNil;
        var list = new LuaTable(isDense ? (int)BitOperations.RoundUpToPowerOf2((uint)items.Length) : 0);
        for (var i = 0; i < items.Length; i++) list[i + 1] = items[i];
        return list;
    }

    /// <summary>
    /// Makes a copy-on-write copy. This table must never change afterward, which holds for the shared libraries.
    /// </summary>
    public LuaTable Borrow() => new() { _array = [.. _array], _slots = _slots, _used = _used, _isBorrowed = true };

    /// <summary>Stores the items of a constructor, nil included, in the array.</summary>
    public void SetItems(int offset, ReadOnlySpan<LuaValue> items)
    {
        if (offset + items.Length > _array.Length) Resize(offset + items.Length, _slots.Length);
        items.CopyTo(_array.AsSpan(offset));
    }

    /// <summary>
    /// Shifts list items by one position, from index <paramref name="vacated"/> toward <paramref name="overwritten"/>,
    /// whose old value is lost.
    /// </summary>
    public void Shift(int overwritten, int vacated, ScriptBudget budget)
    {
        var (at, by) = (overwritten, vacated > overwritten ? 1 : -1);
        for (; at != vacated && !(IsInArray(at) && IsInArray(vacated)); at += by, budget.Spend())
            this[at] = this[at + by];
        if (at == vacated) return;
        if (by > 0) Array.Copy(_array, at, _array, at - 1, vacated - at);
        else Array.Copy(_array, vacated - 1, _array, vacated, at - vacated);
    }

    /// <summary>The values from index 1 to the first nil.</summary>
    public IEnumerable<LuaValue> Items()
    {
        for (var i = 1; this[i] is { IsNil: false } item; i++) yield return item;
    }

    public IEnumerable<(LuaValue Key, LuaValue Value)> Pairs()
    {
        for (var at = 0; Next(ref at) is { Key.IsNil: false } pair; at++) yield return pair;
    }

    /// <returns>The position from which a traversal continues; null if the table does not know the key.</returns>
    public int? After(LuaValue key) => key.IsNil ? 0
        : IsInArray(key) ? (int)key.Number
        : Find(key.Hashed()) is not None and var at ? _array.Length + at + 1
        : null;

    /// <summary>
    /// Returns the first non-nil entry at or after a traversal position, and moves the position to that entry.
    /// </summary>
    /// <returns>Nil at the end.</returns>
    public (LuaValue Key, LuaValue Value) Next(ref int at)
    {
        for (; at < _array.Length; at++)
            if (!_array[at].IsNil)
                return (at + 1, _array[at]);
        for (; at - _array.Length < _slots.Length; at++)
            if (_slots[at - _array.Length] is { Value.IsNil: false } slot)
                return (slot.Key, slot.Value);
        return default;
    }

    public override void AddContents(LuaCensus census)
    {
        census.Add(Metatable);
        census.Add(_array);
        foreach (var slot in _slots) census.Add([slot.Key, slot.Value]);
    }

    private static bool IsIndex(LuaValue key, int highest) =>
        key is { IsNumber: true, Number: >= 1 and var index } && index <= highest && index == (int)index;

    private bool IsInArray(LuaValue key) => IsIndex(key, _array.Length);

    /// <summary>The slot at which the chain of a key begins.</summary>
    private int Home(LuaValue key)
    {
        var mask = (uint)_slots.Length - 1;
        if (key.String is not null) return (int)((uint)key.Number & mask);
        if (key.IsBoolean) return key.IsTrue ? (int)(1 & mask) : 0;
        var bits = key.Reference is LuaObject one ? one.Address : BitConverter.DoubleToInt64Bits(key.Number + 0.0);
        return (int)(((uint)bits + (uint)(bits >> 32)) % (mask | 1));
    }

    private int Find(LuaValue key)
    {
        var at = _slots.Length == 0 || key.IsNil ? None : Home(key);
        while (at != None && !(_slots[at].Key.Number == key.Number && _slots[at].Key.Is(key))) at = _slots[at].Next;
        return at;
    }

    private ref LuaValue Place(LuaValue key)
    {
        if (IsInArray(key)) return ref _array[(int)key.Number - 1];
        if (_isBorrowed) (_slots, _isBorrowed) = ([.. _slots], false);
        key = key.Hashed();
        var at = Find(key);
        if (at != None || (at = Add(key)) != None) return ref _slots[at].Value;
        MakeRoom(key);
        return ref Place(key);
    }

    /// <returns>The hash slot given to the new key, or None if the table is full.</returns>
    private int Add(LuaValue key)
    {
        if (_slots.Length == 0) return None;
        var home = Home(key);
        var occupant = _slots[home];
        if (occupant.Value.IsNil) return Take(home, occupant.Next);
        while (_used > 0 && !_slots[_used - 1].Key.IsNil) _used--;
        if (_used == 0) return None;
        var (free, previous) = (--_used, Home(occupant.Key));
        if (previous == home) return Take(_slots[home].Next = free, occupant.Next);
        // The occupant belongs to another chain, so it has to move.
        while (_slots[previous].Next != home) previous = _slots[previous].Next;
        (_slots[previous].Next, _slots[free]) = (free, occupant);
        return Take(home, None);

        int Take(int at, int next)
        {
            _slots[at] = new(key, default, next);
            return at;
        }
    }

    /// <summary>
    /// Rehashes the table for a new key. The array's size becomes the largest power of two that would be more than half
    /// full.
    /// </summary>
    private void MakeRoom(LuaValue added)
    {
        Span<int> byBits = stackalloc int[ArrayBits + 1];
        var (keys, length, inArray) = (0, 0, 0);
        for (var (key, at) = (added, 0); !key.IsNil; key = Next(ref at).Key, at++, keys++)
            if (IsIndex(key, 1 << ArrayBits))
                byBits[32 - BitOperations.LeadingZeroCount((uint)key.Number - 1)]++;
        for (int bits = 0, below = 0; bits <= ArrayBits; bits++)
            if ((below += byBits[bits]) > (1 << bits) / 2 && byBits[bits] > 0)
                (length, inArray) = (1 << bits, below);
        Resize(length, keys - inArray);
    }

    private void Resize(int items, int fields)
    {
        var (array, slots) = (_array, _slots);
        Array.Resize(ref _array, items);
        _used = (int)BitOperations.RoundUpToPowerOf2((uint)fields);
        _slots = _used == 0 ? [] : new Slot[_used];
        foreach (ref var slot in _slots.AsSpan()) slot.Next = None;
        for (var i = items; i < array.Length; i++)
            if (!array[i].IsNil)
                this[i + 1] = array[i];
        for (var i = slots.Length - 1; i >= 0; i--)
            if (!slots[i].Value.IsNil)
                this[slots[i].Key] = slots[i].Value;
    }

    /// <summary>
    /// An entry of the hash part. A key that is set to nil stays in its chain, so that a traversal can continue from
    /// it.
    /// </summary>
    private struct Slot(LuaValue key, LuaValue value, int next)
    {
        public readonly LuaValue Key = key;
        public LuaValue Value = value;
        public int Next = next;
    }
}
