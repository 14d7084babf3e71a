namespace AkkaKv.Node;

/// <summary>Commands that read or change when a key expires.</summary>
internal static class ExpiryCommands
{
    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        Setter("expire", ExpiryUnit.Seconds),
        Setter("pexpire", ExpiryUnit.Milliseconds),
        Setter("expireat", ExpiryUnit.UnixSeconds),
        Setter("pexpireat", ExpiryUnit.UnixMilliseconds),
        Getter("ttl", ExpiryUnit.Seconds),
        Getter("pttl", ExpiryUnit.Milliseconds),
        Getter("expiretime", ExpiryUnit.UnixSeconds),
        Getter("pexpiretime", ExpiryUnit.UnixMilliseconds),
        new("persist", 2, CommandTraits.Write, Persist),
    ];

    private static KeyCommand Setter(string name, ExpiryUnit unit) =>
        new(name, -3, CommandTraits.Write, (key, arguments) => Expire(key, arguments, unit, name));

    private static KeyCommand Getter(string name, ExpiryUnit unit) => new(name, 2, CommandTraits.None, (key, _) => TimeOf(key, unit));

    private static RespValue Expire(KeyState key, CommandArguments arguments, ExpiryUnit unit, string name)
    {
        var (ifNone, ifAny, ifLater, ifEarlier) = (false, false, false, false);
        for (var index = 3; index < arguments.Count; index++)
        {
            if (arguments.Is(index, "NX"u8)) ifNone = true;
            else if (arguments.Is(index, "XX"u8)) ifAny = true;
            else if (arguments.Is(index, "GT"u8)) ifLater = true;
            else if (arguments.Is(index, "LT"u8)) ifEarlier = true;
            else return RespValue.Error($"ERR Unsupported option {arguments.Excerpt(index)}");
        }

        if (ifNone && (ifAny || ifLater || ifEarlier))
            return RespValue.Error("ERR NX and XX, GT or LT options at the same time are not compatible");
        if (ifLater && ifEarlier) return RespValue.Error("ERR GT and LT options at the same time are not compatible");
        if (Expiry.Parse(arguments[2].Span, unit, key.Now, name, out var expiresAt) is { } error) return error;

        var failsCondition = key.ExpiresAt is { } current
            ? ifNone || (ifLater && expiresAt <= current) || (ifEarlier && expiresAt >= current)
            : ifAny || ifLater;
        if (!key.Exists || failsCondition) return RespValue.Integer(0);
        key.Set(key.Value, key.ContentType, expiresAt);
        return RespValue.Integer(1);
    }

    private static RespValue TimeOf(KeyState key, ExpiryUnit unit)
    {
        if (key.ExpiresAt is not { } expiresAt) return RespValue.Integer(key.Exists ? -1 : -2);
        var milliseconds = unit is ExpiryUnit.Seconds or ExpiryUnit.Milliseconds ? Math.Max(0, expiresAt - key.Now) : expiresAt;
        return RespValue.Integer(unit is ExpiryUnit.Seconds or ExpiryUnit.UnixSeconds ? (milliseconds + 500) / 1000 : milliseconds);
    }

    private static RespValue Persist(KeyState key, CommandArguments _)
    {
        if (key.ExpiresAt is null) return RespValue.Integer(0);
        key.Set(key.Value, key.ContentType, null);
        return RespValue.Integer(1);
    }
}
