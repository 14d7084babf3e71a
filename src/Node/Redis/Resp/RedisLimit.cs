namespace AkkaKv.Node;

/// <summary>The limit that a command has exceeded. The names, in kebab case, are tags of <c>akkakv.limits.exceeded</c>.</summary>
/// <remarks>An error carries its limit to the connection, which reports it. A command that runs several times thus counts once.</remarks>
internal enum RedisLimit : byte
{
    None,
    ValueBytes,
    CommandArguments,
    CommandBytes,
    InputBytes,
    MultiCommands,
    MultiBytes,
    ReplyBytes,
    CollectionRange,
    KeyListing,
    ScriptCommands,
    ScriptDepth,
    ScriptMemory,
    ScriptMessages,
    ScriptSize,
    ScriptTime,
}
