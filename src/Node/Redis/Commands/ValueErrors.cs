using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Errors that the commands on strings and hashes share.</summary>
internal static class ValueErrors
{
    public static RespValue Overflow { get; } = RespValue.Error("ERR increment or decrement would overflow");

    public static RespValue NotAFloat { get; } = RespValue.Error("ERR value is not a valid float");

    public static RespValue NotFinite { get; } = RespValue.Error("ERR increment would produce NaN or Infinity");

    /// <summary>The text starts like the error of Redis, but names the limit that applies here.</summary>
    public static RespValue TooLarge(KeyState key, string type = "string") => RespValue
        .Unsupported($"ERR {type} exceeds maximum allowed size ({RequestLimits.DescribeValueLimit(key.ValueBytesLimit)})")
        .WithLimit(RedisLimit.ValueBytes);
}
