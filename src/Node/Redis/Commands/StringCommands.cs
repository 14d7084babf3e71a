namespace AkkaKv.Node;

/// <summary>Commands on strings. Those that replace the whole value clear its content type, and those that edit it keep the type.</summary>
internal static class StringCommands
{
    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        new("get", 2, CommandTraits.None, (key, _) => Get(key)),
        new("set", -3, CommandTraits.Write, Set),
        new("setnx", 3, CommandTraits.Write, SetIfMissing),
        new("setex", 4, CommandTraits.Write, (key, arguments) => SetWithExpiry(key, arguments, ExpiryUnit.Seconds, "setex")),
        new("psetex", 4, CommandTraits.Write, (key, arguments) => SetWithExpiry(key, arguments, ExpiryUnit.Milliseconds, "psetex")),
        new("getset", 3, CommandTraits.Write, (key, arguments) => Set(key, arguments[2], new() { ReturnsOldValue = true }, "getset")),
        new("getdel", 2, CommandTraits.Write, GetAndDelete),
        new("getex", -2, CommandTraits.Write, GetAndExpire),
        new("delex", -2, CommandTraits.Write, DeleteIf),
        new("delifeq", 3, CommandTraits.Write, DeleteIfEqual),
        new("digest", 2, CommandTraits.None, Digest),
        new("strlen", 2, CommandTraits.None, (key, _) => key.IsCollection ? RedisErrors.WrongType : RespValue.Integer(key.Value.Length)),
        new("getrange", 4, CommandTraits.None, GetRange),
        new("substr", 4, CommandTraits.None, GetRange),
        new("append", 3, CommandTraits.Write, Append),
        new("setrange", 4, CommandTraits.Write, SetRange),
    ];

    public static RespValue Get(KeyState key) =>
        !key.Exists ? RespValue.Null : key.IsCollection ? RedisErrors.WrongType : RespValue.Bulk(key.Value);

    /// <summary>Runs <c>SET</c>. Errors name the given command.</summary>
    public static RespValue Set(KeyState key, ReadOnlyMemory<byte> value, in SetOptions options, string command)
    {
        var expiresAt = options.KeepsExpiry ? key.ExpiresAt : null;
        if (options.Unit is { } unit)
        {
            if (Expiry.ParsePositive(options.Time.Span, unit, key.Now, command, out var time) is { } invalid) return invalid;
            expiresAt = time;
        }

        if (value.Length > key.ValueBytesLimit) return ValueErrors.TooLarge(key);
        var old = options.ReturnsOldValue ? Get(key) : RespValue.Null;
        if (old.IsError) return old;
        if (Evaluate(key, options, out var holds) is { } error) return error;
        if (!holds) return old;
        key.Set(value, "", expiresAt);
        return options.ReturnsOldValue ? old : RespValue.Ok;
    }

    /// <summary>
    /// Converts an inclusive range, whose negative indexes count from the end, to indexes within a length. Returns false if it is empty.
    /// </summary>
    public static bool TryResolveRange(long length, ref long first, ref long last)
    {
        first = Math.Max(0, first < 0 ? first + length : first);
        last = Math.Min(length - 1, Math.Max(0, last < 0 ? last + length : last));
        return first <= last;
    }

    /// <summary>A writable copy of the value, padded with zeros to a minimum length.</summary>
    public static byte[] CopyOf(KeyState key, int minimumLength)
    {
        var copy = new byte[Math.Max(key.Value.Length, minimumLength)];
        key.Value.CopyTo(copy);
        return copy;
    }

    private static RespValue Set(KeyState key, CommandArguments arguments) =>
        SetOptions.Parse(arguments, 3) is { } options ? Set(key, arguments[2], options, "set") : RedisErrors.Syntax;

    private static RespValue SetIfMissing(KeyState key, CommandArguments arguments)
    {
        var reply = Set(key, arguments[2], new() { Condition = SetCondition.IfMissing }, "setnx");
        return reply.IsError ? reply : RespValue.Integer(reply.Kind == RespKind.Null ? 0 : 1);
    }

    private static RespValue SetWithExpiry(KeyState key, CommandArguments arguments, ExpiryUnit unit, string command) =>
        Set(key, arguments[3], new() { Unit = unit, Time = arguments[2] }, command);

    private static RespValue? Evaluate(KeyState key, in SetOptions options, out bool holds)
    {
        holds = key.Exists
            ? options.Condition != SetCondition.IfMissing
            : options.Condition is not (SetCondition.IfExists or SetCondition.IfEqual or SetCondition.IfDigestEqual);
        if (!key.Exists || options.Condition is SetCondition.None or SetCondition.IfMissing or SetCondition.IfExists) return null;
        if (key.IsCollection) return RedisErrors.WrongType;
        return ValueComparison.Evaluate(options.Condition, key.Value.Span, options.Operand.Span, out holds);
    }

    private static RespValue GetAndDelete(KeyState key, CommandArguments _)
    {
        var reply = Get(key);
        if (!reply.IsError) key.Delete();
        return reply;
    }

    private static RespValue GetAndExpire(KeyState key, CommandArguments arguments)
    {
        var (persists, unit, time) = (false, (ExpiryUnit?)null, ReadOnlyMemory<byte>.Empty);
        for (var index = 2; index < arguments.Count; index++)
        {
            if (arguments.Is(index, "PERSIST"u8) && unit is null)
                persists = true;
            else if (index + 1 < arguments.Count && Expiry.UnitOf(arguments, index) is { } given && !persists && (unit ?? given) == given)
                (unit, time) = (given, arguments[++index]);
            else
                return RedisErrors.Syntax;
        }

        var reply = Get(key);
        if (reply.Kind != RespKind.Bulk) return reply;
        if (unit is not null)
        {
            if (Expiry.ParsePositive(time.Span, unit.Value, key.Now, "getex", out var expiresAt) is { } error) return error;
            key.Set(key.Value, key.ContentType, expiresAt);
        }
        else if (persists && key.ExpiresAt is not null)
        {
            key.Set(key.Value, key.ContentType, null);
        }

        return reply;
    }

    private static RespValue DeleteIf(KeyState key, CommandArguments arguments)
    {
        if (arguments.Count is not (2 or 4)) return RedisErrors.WrongArity("delex");
        if (arguments.Count == 2 || !key.Exists) return Delete(key, key.Exists);
        if (key.IsCollection) return RespValue.Error("ERR Key should be of string type if conditions are specified");
        if (ValueComparison.Parse(arguments, 2) is not { } comparison)
            return RespValue.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
        return ValueComparison.Evaluate(comparison, key.Value.Span, arguments[3].Span, out var holds) ?? Delete(key, holds);
    }

    private static RespValue DeleteIfEqual(KeyState key, CommandArguments arguments) =>
        key.IsCollection ? RedisErrors.WrongType : Delete(key, key.Exists && key.Value.Span.SequenceEqual(arguments[2].Span));

    private static RespValue Delete(KeyState key, bool condition)
    {
        if (condition) key.Delete();
        return RespValue.Integer(condition ? 1 : 0);
    }

    private static RespValue Digest(KeyState key, CommandArguments _) =>
        !key.Exists ? RespValue.Null : key.IsCollection ? RedisErrors.WrongType : RespValue.Bulk(ValueComparison.Digest(key.Value.Span));

    private static RespValue GetRange(KeyState key, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(2, out var first) || !arguments.TryGetInteger(3, out var last)) return RedisErrors.NotAnInteger;
        if (key.IsCollection) return RedisErrors.WrongType;
        var isEmpty = (first < 0 && first > last) || !TryResolveRange(key.Value.Length, ref first, ref last);
        return RespValue.Bulk(isEmpty ? ReadOnlyMemory<byte>.Empty : key.Value[(int)first..((int)last + 1)]);
    }

    private static RespValue Append(KeyState key, CommandArguments arguments) =>
        key.IsCollection ? RedisErrors.WrongType : Overwrite(key, key.Value.Length, arguments[2]);

    private static RespValue SetRange(KeyState key, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(2, out var offset)) return RedisErrors.NotAnInteger;
        if (offset < 0) return RespValue.Error("ERR offset is out of range");
        if (key.IsCollection) return RedisErrors.WrongType;
        return arguments[3].IsEmpty ? RespValue.Integer(key.Value.Length) : Overwrite(key, offset, arguments[3]);
    }

    private static RespValue Overwrite(KeyState key, long offset, ReadOnlyMemory<byte> bytes)
    {
        if (offset > key.ValueBytesLimit - bytes.Length) return ValueErrors.TooLarge(key);
        var value = CopyOf(key, (int)offset + bytes.Length);
        bytes.CopyTo(value.AsMemory((int)offset));
        key.Set(value, key.ContentType, key.ExpiresAt);
        return RespValue.Integer(value.Length);
    }
}
