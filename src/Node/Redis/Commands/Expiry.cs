namespace AkkaKv.Node;

/// <summary>How a command states an expiry time.</summary>
internal enum ExpiryUnit
{
    Seconds,
    Milliseconds,
    UnixSeconds,
    UnixMilliseconds,
}

/// <summary>Converts the expiry arguments of commands to Unix time in milliseconds.</summary>
internal static class Expiry
{
    /// <summary>
    /// January 1, 9999. Later times are stored as this one, because the other interfaces represent them as <see cref="DateTimeOffset"/>.
    /// </summary>
    public const long Latest = 253_370_764_800_000;

    /// <summary>The unit of an <c>EX</c>, <c>PX</c>, <c>EXAT</c> or <c>PXAT</c> option; null for any other argument.</summary>
    public static ExpiryUnit? UnitOf(CommandArguments arguments, int index) =>
        arguments.Is(index, "EX"u8) ? ExpiryUnit.Seconds
        : arguments.Is(index, "PX"u8) ? ExpiryUnit.Milliseconds
        : arguments.Is(index, "EXAT"u8) ? ExpiryUnit.UnixSeconds
        : arguments.Is(index, "PXAT"u8) ? ExpiryUnit.UnixMilliseconds
        : null;

    /// <summary>Parses the time of <c>EXPIRE</c> and its variants, which may be zero or negative. Returns the error, if any.</summary>
    public static RespValue? Parse(ReadOnlySpan<byte> text, ExpiryUnit unit, long now, string command, out long expiresAt)
    {
        expiresAt = 0;
        if (!CommandArguments.TryParseInteger(text, out var number)) return RedisErrors.NotAnInteger;
        var time = (Int128)number * (unit is ExpiryUnit.Seconds or ExpiryUnit.UnixSeconds ? 1000 : 1);
        if (time < long.MinValue) return Invalid(command);
        if (unit is ExpiryUnit.Seconds or ExpiryUnit.Milliseconds) time += now;
        if (time > long.MaxValue) return Invalid(command);
        expiresAt = Math.Min((long)time, Latest);
        return null;
    }

    /// <summary>Parses the time of <c>SET</c> and its variants, which must be positive. Returns the error, if any.</summary>
    public static RespValue? ParsePositive(ReadOnlySpan<byte> text, ExpiryUnit unit, long now, string command, out long expiresAt) =>
        Parse(text, unit, now, command, out expiresAt) ?? (text[0] is (byte)'0' or (byte)'-' ? Invalid(command) : null);

    private static RespValue Invalid(string command) => RespValue.Error($"ERR invalid expire time in '{command}' command");
}
