using System.Buffers.Binary;
using System.Globalization;
using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>bit</c> library, which works on signed 32-bit integers.</summary>
internal static class BitFunctions
{
    public static LuaTable Library { get; } = LuaTables.Library(
    [
        ("arshift", call => call.Return(Bits(call, 0) >> Bits(call, 1))),
        ("band", Fold((x, y) => x & y)),
        ("bnot", call => call.Return(~Bits(call, 0))),
        ("bor", Fold((x, y) => x | y)),
        ("bswap", call => call.Return(BinaryPrimitives.ReverseEndianness(Bits(call, 0)))),
        ("bxor", Fold((x, y) => x ^ y)),
        ("lshift", call => call.Return(Bits(call, 0) << Bits(call, 1))),
        ("rol", call => call.Return(int.RotateLeft(Bits(call, 0), Bits(call, 1)))),
        ("ror", call => call.Return(int.RotateRight(Bits(call, 0), Bits(call, 1)))),
        ("rshift", call => call.Return(Bits(call, 0) >>> Bits(call, 1))),
        ("tobit", call => call.Return(Bits(call, 0))),
        ("tohex", ToHex),
    ]);

    /// <summary>Rounds an argument, and keeps its lowest 32 bits.</summary>
    private static int Bits(LuaCall call, int index) => (int)(long)(Math.Round(call.Number(index)) % 4294967296.0);

    private static NativeFunction Fold(Func<int, int, int> function) => call =>
    {
        var result = Bits(call, 0);
        for (var index = 1; index < call.Count; index++) result = function(result, Bits(call, index));
        return call.Return(result);
    };

    /// <summary>A negative number of digits selects uppercase.</summary>
    private static int ToHex(LuaCall call)
    {
        var digits = call.Count > 1 ? Math.Clamp(Bits(call, 1), -8, 8) : 8;
        return call.Return(Bits(call, 0).ToString(digits < 0 ? "X8" : "x8", CultureInfo.InvariantCulture)[^Math.Abs(digits)..]);
    }
}
