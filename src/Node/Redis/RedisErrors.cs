namespace AkkaKv.Node;

/// <summary>Errors that several commands share. Clients match on their text, so it is the same as in Redis.</summary>
internal static class RedisErrors
{
    public static RespValue Syntax { get; } = RespValue.Error("ERR syntax error");

    public static RespValue NotAnInteger { get; } = RespValue.Error("ERR value is not an integer or out of range");

    public static RespValue DatabaseOutOfRange { get; } = RespValue.Error("ERR DB index is out of range");

    public static RespValue WrongType { get; } = RespValue.Error("WRONGTYPE Operation against a key holding the wrong kind of value");

    public static RespValue WrongArity(string command) => RespValue.Error($"ERR wrong number of arguments for '{command}' command");
}
