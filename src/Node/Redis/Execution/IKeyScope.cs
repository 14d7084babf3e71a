namespace AkkaKv.Node;

/// <summary>Where a command finds its keys: in the cluster, or in a transaction.</summary>
internal interface IKeyScope
{
    RedisSession Session { get; }

    /// <summary>The selected database.</summary>
    int Database { get; }

    /// <summary>Returns the error that <see cref="RunAsync"/> would return before it looks at the value, if any.</summary>
    RespValue? Check(int database, ReadOnlyMemory<byte> key, KeyAccess access);

    /// <summary>Applies a function to a key. Calls for the same key run in the order in which they are made.</summary>
    ValueTask<RespValue> RunAsync(
        int database, ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments = default);
}

/// <summary>The scope of a command outside a transaction, which commits each key on its own.</summary>
internal readonly struct ClusterScope(RedisSession session) : IKeyScope
{
    public RedisSession Session => session;

    public int Database => session.Database;

    public RespValue? Check(int database, ReadOnlyMemory<byte> key, KeyAccess access) =>
        CheckStored(database, [.. session.Services.Prefixes[database].Span, .. key.Span], access);

    public ValueTask<RespValue> RunAsync(
        int database, ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments = default)
    {
        byte[] stored = [.. session.Services.Prefixes[database].Span, .. key.Span];
        return CheckStored(database, stored, access) is { } error
            ? new(error)
            : session.RunInQueueAsync(new CommandOperation(stored, access, apply, arguments));
    }

    private RespValue? CheckStored(int database, byte[] key, KeyAccess access) => KeyAccessRules.Check(session, database, key, access)
        ?? (access == KeyAccess.Update ? KeyAccessRules.CheckStrong(session, database, key) : null);
}
