using System.Runtime.CompilerServices;
using System.Text;
using Lua;

namespace AkkaKv.Node;

/// <summary>Converts between replies and Lua values, by the rules of Redis for the RESP version that the script has chosen.</summary>
internal static class RespConversion
{
    /// <summary>Deeper tables, such as cyclic ones, are cut off with an error in place of the table.</summary>
    private const int DepthLimit = 100;

    public static LuaValue ToLua(ScriptRun run, RespValue reply) => reply.Kind switch
    {
        RespKind.Null or RespKind.NullArray => run.Protocol == 3 ? LuaValue.Nil : false,
        RespKind.Status => LuaTables.WithField("ok", Text(run, reply)),
        RespKind.Error => LuaTables.WithField("err", Text(run, reply)),
        RespKind.Boolean when run.Protocol == 3 => reply.Number != 0,
        RespKind.Integer or RespKind.Boolean => reply.Number,
        RespKind.Double when run.Protocol == 3 => LuaTables.WithField("double", LuaNumbers.Parse(Text(run, reply)) ?? double.NaN),
        RespKind.Verbatim when run.Protocol == 3 =>
            LuaTables.WithField("verbatim_string", new LuaTable(0, 2) { ["format"] = "txt", ["string"] = Text(run, reply) }),
        RespKind.Bulk or RespKind.Double or RespKind.Verbatim => Text(run, reply),
        RespKind.Map or RespKind.NestedMap when run.Protocol == 3 => LuaTables.WithField("map", ToMap(run, reply.Items, isSet: false)),
        RespKind.Set when run.Protocol == 3 => LuaTables.WithField("set", ToMap(run, reply.Items, isSet: true)),
        RespKind.Pairs or RespKind.NestedMap when run.Protocol == 3 || reply.Kind == RespKind.NestedMap =>
            ToArray(run, [.. reply.Items.ToArray().Chunk(2).Select(pair => RespValue.Array(pair))]),
        _ when run.Budget.PacksReplies && PackedReply.CanHold(reply.Items) => new PackedReply(reply.Items, run.Budget).ToTable(run),
        _ => ToArray(run, reply.Items),
    };

    public static RespValue ToReply(ScriptRun run, LuaValue value, int depth = 0) => value.Type switch
    {
        LuaValueType.String => RespValue.Bulk(LuaValues.ToBytes(value.Read<string>(), run.Budget)),
        LuaValueType.Number => RespValue.Integer(LuaNumbers.Truncate(value.Read<double>())),
        LuaValueType.Boolean when run.Protocol == 3 => RespValue.Boolean(value.ToBoolean()),
        LuaValueType.Boolean when value.ToBoolean() => RespValue.Integer(1),
        LuaValueType.Table when depth == DepthLimit => RespValue.Error("ERR reached lua stack limit"),
        LuaValueType.Table when LazyTable.Of(value) is PackedReply packed => run.Budget.CountPacked(packed.ToReply()),
        LuaValueType.Table => FromTable(run, LuaTables.Contents(LuaValues.AsTable(value)!), depth + 1),
        _ => RespValue.Null,
    };

    private static string Text(ScriptRun run, RespValue reply) => LuaValues.FromBytes(reply.Bytes.Span, run.Budget);

    private static LuaTable ToArray(ScriptRun run, ReadOnlySpan<RespValue> items)
    {
        var array = LuaTables.NewArray(items.Length, run.Budget);
        for (var index = 0; index < items.Length; index++) array[index + 1] = ToLua(run, items[index]);
        return array;
    }

    private static LuaTable ToMap(ScriptRun run, ReadOnlySpan<RespValue> items, bool isSet)
    {
        var map = new LuaTable(0, 0);
        for (var index = 0; index < items.Length; index++) map[ToLua(run, items[index])] = isSet ? true : ToLua(run, items[++index]);
        return map;
    }

    private static RespValue FromTable(ScriptRun run, LuaTable table, int depth)
    {
        if (LuaValues.AsString(table["err"]) is { } error) return RespValue.Error(LuaValues.ToBytes(error, run.Budget));
        if (LuaValues.AsString(table["ok"]) is { } status) return RespValue.Status(LuaValues.ToBytes(status, run.Budget));
        if (LuaValues.AsNumber(table["double"]) is { } number) return RespValue.Double(LuaNumbers.FormatExactly(number));
        if (LuaValues.AsString(table["big_number"]) is { } digits) return ToReply(run, digits.Replace('\r', ' ').Replace('\n', ' '));
        if (LuaValues.AsTable(table["verbatim_string"]) is { } verbatim && LuaValues.AsString(verbatim["format"]) is not null
            && LuaValues.AsString(verbatim["string"]) is { } text)
        {
            var bytes = LuaValues.ToBytes(text, run.Budget);
            return System.Text.Unicode.Utf8.IsValid(bytes) ? RespValue.Verbatim(Encoding.UTF8.GetString(bytes)) : RespValue.Bulk(bytes);
        }
        if (LuaValues.AsTable(table["map"]) is { } map)
            return RespValue.Map(ToReplies(run, [.. Entries(run, map).SelectMany(entry => new[] { entry.Key, entry.Value })], depth));
        if (LuaValues.AsTable(table["set"]) is { } set)
            return RespValue.Set(ToReplies(run, [.. Entries(run, set).Select(entry => entry.Key)], depth));

        // The array ends at the first nil.
        var count = 0;
        for (; table.TryGetValue(count + 1, out _); run.Budget.Step(16)) count++;
        var replies = NewReplies(run, count);
        for (var index = 0; index < count; index++) replies[index] = ToReply(run, table[index + 1], depth);
        return RespValue.Array(replies);
    }

    private static IEnumerable<KeyValuePair<LuaValue, LuaValue>> Entries(ScriptRun run, LuaTable table)
    {
        run.Budget.Check();
        foreach (var entry in LuaTables.Contents(table))
        {
            run.Budget.Step(16);
            yield return entry;
        }
    }

    private static RespValue[] NewReplies(ScriptRun run, int count)
    {
        run.Budget.Reserve((long)count * Unsafe.SizeOf<RespValue>());
        return new RespValue[count];
    }

    private static RespValue[] ToReplies(ScriptRun run, List<LuaValue> values, int depth)
    {
        var replies = NewReplies(run, values.Count);
        for (var index = 0; index < replies.Length; index++) replies[index] = ToReply(run, values[index], depth);
        return replies;
    }
}
