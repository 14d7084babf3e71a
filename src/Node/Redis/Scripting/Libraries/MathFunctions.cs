using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>math</c> library of Lua 5.1.</summary>
internal static class MathFunctions
{
    public static LuaTable Library { get; } = LuaTables.Library(
        [
            ("abs", Unary(Math.Abs)),
            ("acos", Unary(Math.Acos)),
            ("asin", Unary(Math.Asin)),
            ("atan", Unary(Math.Atan)),
            ("atan2", Binary(Math.Atan2)),
            ("ceil", Unary(Math.Ceiling)),
            ("cos", Unary(Math.Cos)),
            ("cosh", Unary(Math.Cosh)),
            ("deg", Unary(radians => radians / (Math.PI / 180))),
            ("exp", Unary(Math.Exp)),
            ("floor", Unary(Math.Floor)),
            ("fmod", Binary((x, y) => x % y)),
            ("frexp", SplitExponent),
            ("ldexp", Binary((x, exponent) => Math.ScaleB(x, (int)exponent))),
            ("log", Unary(Math.Log)),
            ("log10", Unary(Math.Log10)),
            ("max", Fold((best, x) => x > best ? x : best)),
            ("min", Fold((best, x) => x < best ? x : best)),
            ("mod", Binary((x, y) => x % y)),
            ("modf", call => call.Return(Math.Truncate(call.Number(0)), double.IsInfinity(call.Number(0)) ? 0 : call.Number(0) % 1)),
            ("pow", Binary(Math.Pow)),
            ("rad", Unary(degrees => degrees * (Math.PI / 180))),
            ("random", Random),
            ("randomseed", Seed),
            ("sin", Unary(Math.Sin)),
            ("sinh", Unary(Math.Sinh)),
            ("sqrt", Unary(Math.Sqrt)),
            ("tan", Unary(Math.Tan)),
            ("tanh", Unary(Math.Tanh)),
        ],
        ("huge", double.PositiveInfinity),
        ("pi", Math.PI));

    private static NativeFunction Unary(Func<double, double> function) => call => call.Return(function(call.Number(0)));

    private static NativeFunction Binary(Func<double, double, double> function) =>
        call => call.Return(function(call.Number(0), call.Number(1)));

    private static NativeFunction Fold(Func<double, double, double> function) => call =>
    {
        var result = call.Number(0);
        for (var index = 1; index < call.Count; index++) result = function(result, call.Number(index));
        return call.Return(result);
    };

    private static int SplitExponent(LuaCall call)
    {
        var number = call.Number(0);
        var exponent = number == 0 || !double.IsFinite(number) ? 0 : Math.ILogB(number) + 1;
        return call.Return(Math.ScaleB(number, -exponent), exponent);
    }

    private static int Random(LuaCall call)
    {
        var fraction = call.Run.Random.Next();
        if (call.Count == 0) return call.Return(fraction);
        if (call.Count > 2) throw call.Error("wrong number of arguments");
        var (low, high) = (call.Count == 2 ? call.Integer(0) : 1, call.Integer(call.Count - 1));
        if (low > high) throw call.BadArgument(call.Count - 1, "interval is empty");
        return call.Return(Math.Floor(fraction * (high - low + 1)) + low);
    }

    private static int Seed(LuaCall call)
    {
        call.Run.Random.Seed((int)call.Integer(0));
        return call.Return();
    }
}
