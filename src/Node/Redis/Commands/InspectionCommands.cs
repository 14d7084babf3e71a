using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commands that describe a key of any type.</summary>
internal static class InspectionCommands
{
    // The default thresholds at which Redis changes the encoding of a value.
    private const int LongestEmbeddedString = 44;
    private const int LargestListpack = 512;
    private const int LongestListpackItem = 64;

    private static readonly Subcommands ObjectSubcommands = new(
        "OBJECT",
        new Subcommand("encoding", 3, "<key>", "Return the encoding that Redis would use for the value.", (_, _) => RespValue.Null),
        new Subcommand("refcount", 3, "<key>", "Return 1 if the key exists.", (_, _) => RespValue.Null))
    {
        Unsupported = ["freq", "idletime"],
        Advice = "AkkaKv never evicts keys, so it does not track access to them.",
    };

    private static readonly Subcommands MemorySubcommands = new(
        "MEMORY", new Subcommand("usage", -3, "<key> [SAMPLES <count>]", "Return the bytes in the key and its value.", CheckSamples))
    {
        Unsupported = ["doctor", "malloc-stats", "purge", "stats"],
        Advice = "Use INFO or the node's metrics.",
    };

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new KeyCommand("type", 2, CommandTraits.None, (key, _) => RespValue.Status(key.Exists ? TypeOf(key.ContentType) : "none")),
        Container("object", ObjectSubcommands, Describe),
        Container("memory", MemorySubcommands, MemoryUsage),
    ];

    /// <summary>The Redis type of a stored or listed value.</summary>
    public static string TypeOf(string contentType) =>
        (CollectionTypes.Of(contentType, CollectionForm.Head) ?? CollectionTypes.Of(contentType, CollectionForm.Summary))?.Name()
        ?? (HashValue.IsHash(contentType) ? "hash" : "string");

    /// <summary>
    /// A command whose key follows a subcommand. The subcommand's handler only checks the arguments, and returns null if they are valid.
    /// </summary>
    private static MultiKeyCommand Container(string name, Subcommands subcommands, Func<KeyState, CommandArguments, RespValue> read) =>
        new(name, -2, CommandTraits.Concurrent, (scope, arguments) =>
            subcommands.Run(scope.Session, arguments) is { Kind: not RespKind.Null } reply
                ? new(reply)
                : scope.RunAsync(scope.Database, arguments[2], KeyAccess.Read, read, arguments))
        { Keys = new KeyPositions(2, 2) };

    private static RespValue Describe(KeyState key, CommandArguments arguments) =>
        !key.Exists ? RespValue.Null : arguments.Is(1, "REFCOUNT"u8) ? RespValue.Integer(1) : EncodingOf(key);

    /// <summary>The encoding that Redis would choose for a new key with this value. It has no effect on how the value is stored.</summary>
    private static RespValue EncodingOf(KeyState key)
    {
        if (key.HeadType is { } type) return RespValue.Bulk(EncodingOf(type, key.HasPages));
        if (key.IsJsonHash) return StoredHash.Read(key, out var hash) ?? RespValue.Bulk(IsSmall(hash) ? "listpack" : "hashtable");
        if (CommandArguments.TryParseInteger(key.Value.Span, out _)) return RespValue.Bulk("int");
        return RespValue.Bulk(key.Value.Length <= LongestEmbeddedString ? "embstr" : "raw");
    }

    private static string EncodingOf(CollectionType type, bool hasPages) => type switch
    {
        CollectionType.Stream => "stream",
        _ when !hasPages => "listpack",
        CollectionType.List => "quicklist",
        CollectionType.SortedSet => "skiplist",
        _ => "hashtable",
    };

    private static bool IsSmall(IHash hash) =>
        hash.Count <= LargestListpack && hash.Fields.All(field => Math.Max(field.Name.Length, field.Value.Length) <= LongestListpackItem);

    private static RespValue CheckSamples(RedisSession _, CommandArguments arguments)
    {
        for (var index = 3; index < arguments.Count; index += 2)
        {
            if (!arguments.Is(index, "SAMPLES"u8) || index + 1 == arguments.Count) return RedisErrors.Syntax;
            if (!arguments.TryGetInteger(index + 1, out var samples)) return RedisErrors.NotAnInteger;
            if (samples < 0) return RedisErrors.Syntax;
        }

        return RespValue.Null;
    }

    /// <summary>The size of the key and its stored value, for one replica and before compression.</summary>
    private static RespValue MemoryUsage(KeyState key, CommandArguments arguments) => key.Exists
        ? RespValue.Integer(arguments[2].Length + (key.HasPages ? CollectionHead.Decode(key.Value).Root.Measure().Bytes : key.Value.Length))
        : RespValue.Null;
}
