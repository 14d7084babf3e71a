using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Commands that treat a string as a decimal number. They keep its content type and expiry time.</summary>
internal static class CounterCommands
{
    private const int LongestInteger = 20;

    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        new("incr", 2, CommandTraits.Write, (key, _) => Add(key, 1)),
        new("decr", 2, CommandTraits.Write, (key, _) => Add(key, -1)),
        new("incrby", 3, CommandTraits.Write, IncrementBy),
        new("decrby", 3, CommandTraits.Write, DecrementBy),
        new("incrbyfloat", 3, CommandTraits.Write, IncrementByFloat),
    ];

    /// <summary>Returns false if the sum overflows.</summary>
    public static bool TryAdd(long left, long right, out long sum)
    {
        sum = unchecked(left + right);
        return sum == (Int128)left + right;
    }

    public static byte[] Format(long number)
    {
        Span<byte> text = stackalloc byte[LongestInteger];
        number.TryFormat(text, out var length, provider: CultureInfo.InvariantCulture);
        return text[..length].ToArray();
    }

    private static RespValue IncrementBy(KeyState key, CommandArguments arguments) =>
        arguments.TryGetInteger(2, out var amount) ? Add(key, amount) : RedisErrors.NotAnInteger;

    private static RespValue DecrementBy(KeyState key, CommandArguments arguments) =>
        !arguments.TryGetInteger(2, out var amount) ? RedisErrors.NotAnInteger
        : amount == long.MinValue ? RespValue.Error("ERR decrement would overflow")
        : Add(key, -amount);

    private static RespValue Add(KeyState key, long amount)
    {
        if (key.IsCollection) return RedisErrors.WrongType;
        var current = 0L;
        if (key.Exists && !CommandArguments.TryParseInteger(key.Value.Span, out current)) return RedisErrors.NotAnInteger;
        return TryAdd(current, amount, out var sum) ? Store(key, Format(sum), RespValue.Integer(sum)) : ValueErrors.Overflow;
    }

    private static RespValue IncrementByFloat(KeyState key, CommandArguments arguments)
    {
        if (key.IsCollection) return RedisErrors.WrongType;
        var current = default(LongDouble);
        if ((key.Exists && !LongDouble.TryParse(key.Value.Span, out current)) || !LongDouble.TryParse(arguments[2].Span, out var amount))
            return ValueErrors.NotAFloat;
        if (current + amount is not { IsFinite: true } sum) return ValueErrors.NotFinite;
        var text = sum.Format();
        return Store(key, text, RespValue.Bulk(text));
    }

    private static RespValue Store(KeyState key, byte[] value, RespValue reply)
    {
        if (value.Length > key.ValueBytesLimit) return ValueErrors.TooLarge(key);
        key.Set(value, key.ContentType, key.ExpiresAt);
        return reply;
    }
}
