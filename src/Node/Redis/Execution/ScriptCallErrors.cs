namespace AkkaKv.Node;

/// <summary>The errors for commands that a script cannot call. They are marked as unsupported unless Redis rejects the call too.</summary>
internal static class ScriptCallErrors
{
    private const string UnknownText = "ERR Unknown Redis command called from script";
    private const string NotAllowedText = "ERR This Redis command is not allowed from script";

    /// <summary>The commands of modules, such as <c>JSON.SET</c>, have a dot in their name, except for those of vector sets.</summary>
    public static RespValue Unknown(string name) => UnsupportedCommands.ErrorFor(name)
        ?? (name.Contains('.', StringComparison.Ordinal) || IsOfVectorSets(name.ToLowerInvariant())
            ? RespValue.Unsupported(UnknownText)
            : RespValue.Error(UnknownText));

    public static RespValue NotAllowed(RedisCommand command) =>
        IsForbiddenInRedis(command) ? RespValue.Error(NotAllowedText) : RespValue.Unsupported(NotAllowedText);

    private static bool IsOfVectorSets(string name) => name is "vadd" or "vcard" or "vdim" or "vemb" or "vgetattr" or "vinfo" or "vismember"
        or "vlinks" or "vrandmember" or "vrange" or "vrem" or "vsetattr" or "vsim";

    private static bool IsForbiddenInRedis(RedisCommand command) => command is ScriptCommand
        || command.Traits.HasFlag(CommandTraits.ControlsTransaction)
        || command.Name.EndsWith("subscribe", StringComparison.Ordinal)
        || command.Name is "acl" or "auth" or "client" or "config" or "hello" or "role" or "script" or "unwatch";
}
