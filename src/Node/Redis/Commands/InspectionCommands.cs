using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commands that describe a key of any type.</summary>
internal static class InspectionCommands
{
    // The default thresholds at which Redis changes the encoding of a value.
    private const int LongestEmbeddedString = 44;
    private const int LargestListpack = 512;
    private const int LongestListpackItem = 64;

    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        new("type", 2, CommandTraits.None, (key, _) => RespValue.Status(!key.Exists ? "none" : key.IsHash ? "hash" : "string")),
        new("object", -3, CommandTraits.None, Describe, keyIndex: 2),
        new("memory", -3, CommandTraits.None, MemoryUsage, keyIndex: 2),
    ];

    private static RespValue Describe(KeyState key, CommandArguments arguments)
    {
        var isUntracked = arguments.Is(1, "IDLETIME"u8) || arguments.Is(1, "FREQ"u8);
        if (!isUntracked && !arguments.Is(1, "ENCODING"u8) && !arguments.Is(1, "REFCOUNT"u8)) return UnknownSubcommand(arguments, "OBJECT");
        if (arguments.Count != 3) return RedisErrors.WrongArity($"object|{arguments.Excerpt(1).ToLowerInvariant()}");
        return !key.Exists ? RespValue.Null
            : isUntracked ? RespValue.Error("ERR access time and frequency are not tracked, because keys are never evicted")
            : arguments.Is(1, "REFCOUNT"u8) ? RespValue.Integer(1)
            : EncodingOf(key);
    }

    /// <summary>The encoding that Redis would choose for a new key with this value. It has no effect on how the value is stored.</summary>
    private static RespValue EncodingOf(KeyState key)
    {
        if (key.IsHash) return StoredHash.Load(key, out var hash) ?? RespValue.Bulk(IsSmall(hash) ? "listpack" : "hashtable");
        if (CommandArguments.TryParseInteger(key.Value.Span, out _)) return RespValue.Bulk("int");
        return RespValue.Bulk(key.Value.Length <= LongestEmbeddedString ? "embstr" : "raw");
    }

    private static bool IsSmall(HashValue hash) =>
        hash.Count <= LargestListpack && hash.Fields.All(field => Math.Max(field.Name.Length, field.Value.Length) <= LongestListpackItem);

    /// <summary>The size of the key and its stored value, for one replica and before compression.</summary>
    private static RespValue MemoryUsage(KeyState key, CommandArguments arguments)
    {
        if (!arguments.Is(1, "USAGE"u8)) return UnknownSubcommand(arguments, "MEMORY");
        for (var index = 3; index < arguments.Count; index += 2)
        {
            if (!arguments.Is(index, "SAMPLES"u8) || index + 1 == arguments.Count) return RedisErrors.Syntax;
            if (!arguments.TryGetInteger(index + 1, out var samples)) return RedisErrors.NotAnInteger;
            if (samples < 0) return RedisErrors.Syntax;
        }

        return key.Exists ? RespValue.Integer(arguments[2].Length + key.Value.Length) : RespValue.Null;
    }

    private static RespValue UnknownSubcommand(CommandArguments arguments, string command) =>
        RespValue.Error($"ERR unknown subcommand '{arguments.Excerpt(1)}'. Try {command} HELP.");
}
