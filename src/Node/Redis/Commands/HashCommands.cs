using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commands on the fields of a hash.</summary>
internal static class HashCommands
{
    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        Reader("hget", 3, (hash, arguments) => ValueOf(hash, arguments[2])),
        Reader("hmget", -3, (hash, arguments) => ValuesOf(hash, arguments, 2, arguments.Count)),
        Reader("hgetall", 2, (hash, _) => RespValue.Map(NamesAndValues(hash.Fields))),
        Reader("hkeys", 2, (hash, _) => RespValue.Array(Names(hash.Fields))),
        Reader("hvals", 2, (hash, _) => RespValue.Array([.. hash.Fields.Select(entry => RespValue.Bulk(entry.Value))])),
        Reader("hlen", 2, (hash, _) => RespValue.Integer(hash.Count)),
        Reader("hexists", 3, (hash, arguments) => RespValue.Integer(hash.TryGet(arguments[2], out _) ? 1 : 0)),
        Reader("hstrlen", 3, (hash, arguments) => RespValue.Integer(hash.TryGet(arguments[2], out var value) ? value.Length : 0)),
        CollectionCommand.Write("hset", -4, (key, arguments) => Set(key, arguments, "hset")),
        CollectionCommand.Write("hmset", -4, SetAndConfirm),
        CollectionCommand.Write("hsetnx", 4, SetIfMissing),
        CollectionCommand.Write("hdel", -3, Delete),
        CollectionCommand.Write("hincrby", 4, IncrementBy),
        CollectionCommand.Write("hincrbyfloat", 4, IncrementByFloat),
    ];

    public static RespValue ValueOf(IHash hash, ReadOnlyMemory<byte> name) =>
        hash.TryGet(name, out var value) ? RespValue.Bulk(value) : RespValue.Null;

    /// <summary>The values of the fields that a range of arguments names. They are not copied, so a repeated name is cheap.</summary>
    public static RespValue ValuesOf(IHash hash, CommandArguments arguments, int first, int end)
    {
        StoredHash.Prefetch(hash, arguments, first);
        var values = new RespValue[end - first];
        for (var index = 0; index < values.Length; index++) values[index] = ValueOf(hash, arguments[first + index]);
        return WithinReplyLimit(RespValue.Array(values));
    }

    /// <summary>Rejects a reply that repeats a field so often that encoding it could exhaust the node's memory.</summary>
    public static RespValue WithinReplyLimit(RespValue reply) => default(ReplyBudget).TryAdd(reply) ? reply : ReplyBudget.Exceeded;

    public static RespValue[] Names(IEnumerable<HashField> fields) => [.. fields.Select(field => RespValue.Bulk(field.Name))];

    public static RespValue[] NamesAndValues(IEnumerable<HashField> fields)
    {
        var items = new List<RespValue>();
        foreach (var field in fields) items.AddRange(RespValue.Bulk(field.Name), RespValue.Bulk(field.Value));
        return [.. items];
    }

    private static KeyCommand Reader(string name, int arity, Func<IHash, CommandArguments, RespValue> read) =>
        CollectionCommand.Read(name, arity, (key, arguments) => StoredHash.Read(key, out var hash) ?? read(hash, arguments));

    private static RespValue Set(KeyState key, CommandArguments arguments, string command)
    {
        if (arguments.Count % 2 != 0) return RedisErrors.WrongArity(command);
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        var before = hash.Count;
        StoredHash.Prefetch(hash, arguments, 2, step: 2);
        for (var index = 2; index < arguments.Count; index += 2) hash.Set(arguments[index], arguments[index + 1]);
        return StoredHash.Store(key, hash) ?? RespValue.Integer(hash.Count - before);
    }

    private static RespValue SetAndConfirm(KeyState key, CommandArguments arguments) =>
        Set(key, arguments, "hmset") is { IsError: true } error ? error : RespValue.Ok;

    private static RespValue SetIfMissing(KeyState key, CommandArguments arguments)
    {
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        if (hash.TryGet(arguments[2], out _)) return RespValue.Integer(0);
        hash.Set(arguments[2], arguments[3]);
        return StoredHash.Store(key, hash) ?? RespValue.Integer(1);
    }

    private static RespValue Delete(KeyState key, CommandArguments arguments)
    {
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        var before = hash.Count;
        StoredHash.Prefetch(hash, arguments, 2);
        for (var index = 2; index < arguments.Count; index++) hash.Remove(arguments[index]);
        return (hash.Count < before ? StoredHash.Store(key, hash) : null) ?? RespValue.Integer(before - hash.Count);
    }

    private static RespValue IncrementBy(KeyState key, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(3, out var amount)) return RedisErrors.NotAnInteger;
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        var current = 0L;
        if (hash.TryGet(arguments[2], out var text) && !CommandArguments.TryParseInteger(text.Span, out current))
            return RespValue.Error("ERR hash value is not an integer");
        if (!CounterCommands.TryAdd(current, amount, out var sum)) return ValueErrors.Overflow;
        hash.Set(arguments[2], CounterCommands.Format(sum));
        return StoredHash.Store(key, hash) ?? RespValue.Integer(sum);
    }

    private static RespValue IncrementByFloat(KeyState key, CommandArguments arguments)
    {
        if (!LongDouble.TryParse(arguments[3].Span, out var amount)) return ValueErrors.NotAFloat;
        if (!amount.IsFinite) return RespValue.Error("ERR value is NaN or Infinity");
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        var current = default(LongDouble);
        if (hash.TryGet(arguments[2], out var text) && !LongDouble.TryParse(text.Span, out current))
            return RespValue.Error("ERR hash value is not a float");
        if (current + amount is not { IsFinite: true } sum) return ValueErrors.NotFinite;
        text = sum.Format();
        hash.Set(arguments[2], text);
        return StoredHash.Store(key, hash) ?? RespValue.Bulk(text);
    }
}
