using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How an operation uses its key.</summary>
internal enum KeyAccess
{
    Read,

    /// <summary>Replaces the value regardless of the old one, so the key is not read.</summary>
    Overwrite,

    /// <summary>Deletes the value. On an ordinary key, this is not atomic with the read that finds it.</summary>
    Delete,

    /// <summary>Reads and writes atomically, which needs a strong key.</summary>
    Update,
}

/// <summary>Decides how a command uses its key, and whether it may.</summary>
internal static class KeyAccessRules
{
    public static KeyAccess Of(KeyCommand command, CommandArguments arguments) => command.Name switch
    {
        _ when (command.Traits & CommandTraits.Write) == 0 => KeyAccess.Read,
        "set" when arguments.Count == 3 || IsPlain(SetOptions.Parse(arguments, 3)) => KeyAccess.Overwrite,
        "setex" or "psetex" => KeyAccess.Overwrite,
        _ => KeyAccess.Update,
    };

    /// <summary>True if <c>SET</c> does not depend on the old value with these options. Invalid options fail with any value.</summary>
    public static bool IsPlain(SetOptions? options) =>
        options is null or { Condition: SetCondition.None, ReturnsOldValue: false, KeepsExpiry: false };

    /// <summary>Checks a stored key's length and the user's right to it. Returns the error, if any.</summary>
    public static RespValue? Check(RedisSession session, int database, ReadOnlySpan<byte> key, KeyAccess access)
    {
        if (key.Length > KeyLimits.MaximumBytes)
        {
            var prefix = session.Services.Prefixes[database].Length;
            return RespValue.Error($"ERR The key is {key.Length - prefix} bytes long, but the limit is {KeyLimits.MaximumBytes - prefix}.");
        }

        // The right to write includes the right to read.
        return session.Connection.CheckKey(key, access == KeyAccess.Read ? AccessRight.Read : AccessRight.Write) is { } denied
            ? RedisFailures.ToError(denied, isWrite: false)
            : null;
    }

    /// <summary>Returns an error if a stored key is not strong, and is not becoming strong either.</summary>
    public static RespValue? CheckStrong(RedisSession session, int database, byte[] key) =>
        session.Services.Cluster.Ring is { } ring && !ring.Conflicts.IsStrong(key) && !ring.Conflicts.IsBecomingStrong(key)
            ? RedisFailures.NeedsStrongKey(ring, key, session.Services.Prefixes[database].Span)
            : null;
}
