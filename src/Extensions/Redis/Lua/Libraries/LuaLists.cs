using System.Text;
using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The library 'table'.</summary>
internal static class LuaLists
{
    public static readonly LuaTable Library = new()
    {
        ["concat"] = Function(Concat),
        ["foreach"] = Returning(call => Visit(call, call.Table(0).Pairs())),
        ["foreachi"] = Returning(call =>
            Visit(call, Enumerable.Range(1, call.Table(0).Length).Select(i => ((LuaValue)i, call.Table(0)[i])))),
        ["getn"] = Function(call => call.Table(0).Length),
        ["insert"] = Returning(Insert),
        ["maxn"] = Function(call => call.Table(0).Pairs()
            .Aggregate(0.0, (most, pair) => pair.Key.IsNumber ? double.Max(most, pair.Key.Number) : most)),
        ["remove"] = Returning(Remove),
        ["setn"] = Returning(call => throw call.Error("'setn' is obsolete")),
        ["sort"] = Returning(call => new Quicksort(call).Sort(1, call.Table(0).Length)),
        ["unpack"] = Returning(Unpack), // from Lua 5.2
    };

    private static void Unpack(LuaCall call)
    {
        var table = call.Table(0);
        long first = call.Integer(1, 1), last = call.Integer(2, table.Length);
        if (last - first + 1 + call.Count > MostValues) throw call.Error("too many results to unpack");
        for (var i = first; i <= last; i++) call.Return(table[i]);
    }

    private static LuaValue Concat(LuaCall call)
    {
        var (separator, table, text) = (call.Has(1) ? call.Text(1) : "", call.Table(0), new StringBuilder());
        for (long i = call.Integer(2, 1), last = call.Integer(3, table.Length); i <= last; i++)
        {
            var part = table[i].AsText()
                ?? throw call.Error($"invalid value ({table[i].TypeName}) at index {i} in table for 'concat'");
            call.Budget.Reserve((long)text.Length + part.Length + separator.Length);
            text.Append(part).Append(i < last ? separator : "");
        }
        return text.ToString();
    }

    private static void Visit(LuaCall call, IEnumerable<(LuaValue Key, LuaValue Value)> pairs)
    {
        var visitor = call.Callback(1);
        var results = pairs.Select(pair => call.Lua.Invoke(visitor, pair.Key, pair.Value));
        call.Return([.. results.Where(result => !result.IsNil).Take(1)]);
    }

    private static void Insert(LuaCall call)
    {
        var (table, end) = (call.Table(0), call.Table(0).Length + 1);
        if (call.Count is not (2 or 3)) throw call.Error("wrong number of arguments to 'insert'");
        var at = call.Count == 3 ? call.Integer(1) : end;
        table.Shift(end, int.Min(at, end), call.Budget);
        table[at] = call[call.Count - 1];
    }

    private static void Remove(LuaCall call)
    {
        var (table, length) = (call.Table(0), call.Table(0).Length);
        var at = call.Integer(1, length);
        if (at < 1 || at > length) return;
        call.Return(table[at]);
        table.Shift(at, length, call.Budget);
        table[length] = LuaValue.Nil;
    }

    /// <summary>
    /// The algorithm of table.sort, with a median-of-three pivot. It is not stable, so it must compare and swap exactly
    /// as Lua does, or equal elements would end up in a different order than on Redis.
    /// </summary>
    private sealed class Quicksort(LuaCall call)
    {
        private readonly LuaTable _list = call.Table(0);
        private readonly LuaValue _order = call.Has(1) ? call.Callback(1) : default;

        public void Sort(int low, int high)
        {
            if (low >= high) return;
            Order(low, high);
            if (high - low == 1) return;
            var middle = low + ((high - low) / 2);
            if (!Order(low, middle)) Order(middle, high);
            if (high - low == 2) return;
            var split = Partition(low, middle, high);
            var isLowFirst = split - low < high - split;
            if (isLowFirst) Sort(low, split - 1);
            Sort(split + 1, high);
            if (!isLowFirst) Sort(low, split - 1);
        }

        private int Partition(int low, int middle, int high)
        {
            var (pivot, up, down) = (_list[middle], low, high - 1);
            for (Swap(middle, down); ; Swap(up, down))
            {
                while (IsLess(_list[++up], pivot)) CheckOrder(up <= high);
                while (IsLess(pivot, _list[--down])) CheckOrder(down >= low);
                if (down < up) break;
            }
            Swap(high - 1, up);
            return up;
        }

        private void CheckOrder(bool isValid)
        {
            if (!isValid) throw call.Error("invalid order function for sorting");
        }

        /// <returns>Whether they had to be swapped.</returns>
        private bool Order(int first, int second)
        {
            if (!IsLess(_list[second], _list[first])) return false;
            Swap(first, second);
            return true;
        }

        private void Swap(int one, int other) => (_list[one], _list[other]) = (_list[other], _list[one]);

        private bool IsLess(LuaValue one, LuaValue other)
        {
            call.Budget.Spend();
            return _order.IsNil ? call.Lua.IsLess(one, other) : call.Lua.Invoke(_order, one, other).IsTrue;
        }
    }
}
