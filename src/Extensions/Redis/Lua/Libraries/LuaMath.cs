using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The library 'math'.</summary>
internal static class LuaMath
{
    private const double RadiansPerDegree = double.Pi / 180;

    private static readonly LuaValue Remainder = Of((x, y) => x % y);

    private static readonly LuaTable Library = new()
    {
        ["abs"] = Of(double.Abs),
        ["acos"] = Of(double.Acos),
        ["asin"] = Of(double.Asin),
        ["atan"] = Of(double.Atan),
        ["atan2"] = Of(double.Atan2),
        ["ceil"] = Of(double.Ceiling),
        ["cos"] = Of(double.Cos),
        ["cosh"] = Of(double.Cosh),
        ["deg"] = Of(x => x / RadiansPerDegree),
        ["exp"] = Of(double.Exp),
        ["floor"] = Of(double.Floor),
        ["fmod"] = Remainder,
        ["frexp"] = Returning(SplitExponent),
        ["huge"] = double.PositiveInfinity,
        ["ldexp"] = Of((x, y) => double.ScaleB(x, (int)LuaNumbers.Truncate(y))),
        ["log"] = Of(x => double.Log(x)),
        ["log10"] = Of(double.Log10),
        ["max"] = Best((x, best) => x > best),
        ["min"] = Best((x, best) => x < best),
        ["mod"] = Remainder,
        ["modf"] = Returning(SplitFraction),
        ["pi"] = double.Pi,
        ["pow"] = Of(double.Pow),
        ["rad"] = Of(x => x * RadiansPerDegree),
        ["sin"] = Of(double.Sin),
        ["sinh"] = Of(double.Sinh),
        ["sqrt"] = Of(double.Sqrt),
        ["tan"] = Of(double.Tan),
        ["tanh"] = Of(double.Tanh),
    };

    /// <summary>Creates the math library for one script run, with its own random number generator.</summary>
    public static LuaTable NewLibrary(Func<Random> newRandom)
    {
        var (math, random) = (Library.Borrow(), new Rand48(newRandom));
        (math["random"], math["randomseed"]) = (Function(random.Draw), Returning(random.Seed));
        return math;
    }

    private static LuaValue Of(Func<double, double> function) => Function(call => function(call.Number(0)));

    /// <summary>
    /// Wraps a function of two numbers. The second argument is checked first, so that errors match those of Redis.
    /// </summary>
    private static LuaValue Of(Func<double, double, double> function) =>
        Function(call => function(arg2: call.Number(1), arg1: call.Number(0)));

    private static LuaValue Best(Func<double, double, bool> isBetter) => Function(call =>
    {
        var best = call.Number(0);
        for (var i = 1; i < call.Count; i++)
            if (call.Number(i) is var next && isBetter(next, best))
                best = next;
        return best;
    });

    private static void SplitExponent(LuaCall call)
    {
        var x = call.Number(0);
        var exponent = x != 0 && double.IsFinite(x) ? double.ILogB(x) + 1 : 0;
        call.Return(double.ScaleB(x, -exponent), exponent);
    }

    private static void SplitFraction(LuaCall call)
    {
        var x = call.Number(0);
        call.Return(double.Truncate(x), double.CopySign(double.IsInfinity(x) ? 0 : x - double.Truncate(x), x));
    }

    /// <summary>The generator lrand48 of POSIX, so that a seed gives the same numbers as on Redis.</summary>
    private sealed class Rand48(Func<Random> newRandom)
    {
        private long? _state;

        public void Seed(LuaCall call) => _state = ((long)call.Integer(0) << 16) | 0x330E;

        public LuaValue Draw(LuaCall call)
        {
            _state = (((_state ?? newRandom().NextInt64()) * 0x5DEECE66D) + 0xB) & ((1L << 48) - 1);
            var fraction = (_state.Value >> 17) % int.MaxValue / (double)int.MaxValue;
            if (call.Count == 0) return fraction;
            if (call.Count > 2) throw call.Error("wrong number of arguments");
            var (low, high) = (call.Count > 1 ? call.Integer(0) : 1, call.Integer(call.Count - 1));
            return low <= high
                ? double.Floor(fraction * (high - low + 1)) + low
                : throw call.Bad(call.Count - 1, "interval is empty");
        }
    }
}
