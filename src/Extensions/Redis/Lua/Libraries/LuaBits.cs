using System.Buffers.Binary;
using System.Globalization;
using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The library 'bit', which works on signed integers of 32 bits.</summary>
internal static class LuaBits
{
    /// <summary>
    /// 2^52 + 2^51. Adding this to a double rounds it, and leaves the integer in the lowest bits of the sum.
    /// </summary>
    private const double Shifter = 3L << 51;

    public static readonly LuaTable Library = new()
    {
        ["arshift"] = Function(call => Bits(call, 0) >> Bits(call, 1)),
        ["band"] = Fold((one, other) => one & other),
        ["bnot"] = Function(call => ~Bits(call, 0)),
        ["bor"] = Fold((one, other) => one | other),
        ["bswap"] = Function(call => BinaryPrimitives.ReverseEndianness(Bits(call, 0))),
        ["bxor"] = Fold((one, other) => one ^ other),
        ["lshift"] = Function(call => Bits(call, 0) << Bits(call, 1)),
        ["rol"] = Function(call => int.RotateLeft(Bits(call, 0), Bits(call, 1))),
        ["ror"] = Function(call => int.RotateRight(Bits(call, 0), Bits(call, 1))),
        ["rshift"] = Function(call => Bits(call, 0) >>> Bits(call, 1)),
        ["tobit"] = Function(call => Bits(call, 0)),
        ["tohex"] = Function(call => Hex(Bits(call, 0), call.Count > 1 ? int.Clamp(Bits(call, 1), -8, 8) : 8)),
    };

    private static int Bits(LuaCall call, int index) =>
        (int)BitConverter.DoubleToInt64Bits(call.Number(index) + Shifter);

    private static string Hex(int bits, int digits) =>
        bits.ToString(digits < 0 ? "X8" : "x8", CultureInfo.InvariantCulture)[^int.Abs(digits)..];

    private static LuaValue Fold(Func<int, int, int> step) => Function(call =>
    {
        var bits = Bits(call, 0);
        for (var i = call.Count - 1; i > 0; i--) bits = step(bits, Bits(call, i));
        return bits;
    });
}
