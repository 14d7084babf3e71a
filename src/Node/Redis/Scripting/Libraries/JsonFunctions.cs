using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>cjson</c> library. System.Text.Json does not fit, because Lua strings need not be UTF-8.</summary>
internal static class JsonFunctions
{
    public const string ArrayMarker = "__is_cjson_array";

    public static LuaValue Null { get; } = LuaValue.FromObject(new object());

    public static LuaTable Library { get; } = LuaTables.Library(
        [
            ("decode", call => call.Return(new JsonDecoder(OneArgument(call), call.Text(0)).Decode())),
            ("decode_array_with_array_mt", call => call.Return(call.Run.Json.MarksArrays = Flag(call, call.Run.Json.MarksArrays))),
            ("decode_max_depth", call => call.Return(call.Run.Json.DecodeDepth = Depth(call, call.Run.Json.DecodeDepth))),
            ("encode", call => call.Return(new JsonEncoder(OneArgument(call)).Encode(call[0]))),
            ("encode_invalid_numbers", call =>
                call.Return(call.Run.Json.EncodesInvalidNumbers = Flag(call, call.Run.Json.EncodesInvalidNumbers))),
            ("encode_keep_buffer", call => call.Return(Flag(call, true))),
            ("encode_max_depth", call => call.Return(call.Run.Json.EncodeDepth = Depth(call, call.Run.Json.EncodeDepth))),
            ("encode_number_precision", call =>
                call.Return(call.Run.Json.Precision = (int)Math.Clamp(call.Integer(0, call.Run.Json.Precision), 1, 14))),
            ("encode_sparse_array", call => call.Return(call.Run.Json.EncodesSparseArrays = Flag(call, call.Run.Json.EncodesSparseArrays))),
        ],
        ("null", Null));

    private static LuaCall OneArgument(LuaCall call) => call.Count == 1 ? call : throw call.BadArgument(0, "expected 1 argument");

    private static bool Flag(LuaCall call, bool current) => call.Has(0) ? call[0].ToBoolean() && call[0] != "off" : current;

    private static int Depth(LuaCall call, int current) => (int)Math.Clamp(call.Integer(0, current), 1, JsonOptions.DepthLimit);
}
