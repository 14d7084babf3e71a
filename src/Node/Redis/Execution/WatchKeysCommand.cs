using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>WATCH</c>, which records the <see cref="KeyRead.Tag"/> of each key. It reads its keys in parallel.</summary>
internal static class WatchKeysCommand
{
    private static readonly RespValue _tooManyKeys =
        RespValue.Error($"ERR A connection can watch at most {Transact.MaximumKeys} keys. Split the transaction.");

    public static async ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments arguments)
    {
        var transaction = session.Transaction;
        if (transaction.IsOpen) return RespValue.Error("ERR WATCH inside MULTI is not allowed");
        List<TransactionKey> keys = [];
        var error = CollectNewKeys(session, arguments, keys) ?? await WatchAllAsync(session, keys).ConfigureAwait(false);
        transaction.WatchError ??= error;

        // After an error, a client would return the connection to its pool without UNWATCH, and an unrelated EXEC would fail.
        return error is { IsClusterFailure: false } invalid ? invalid : RespValue.Ok;
    }

    /// <summary>Adds the keys that are not watched yet to a list. Returns the error of the first one that cannot be.</summary>
    private static RespValue? CollectNewKeys(RedisSession session, CommandArguments arguments, List<TransactionKey> keys)
    {
        var watched = session.Transaction.Watched;
        var named = new HashSet<byte[]>(KeyComparer.Instance);
        for (var i = 1; i < arguments.Count; i++)
        {
            var key = new TransactionKey(session.Database, session.StoredKey(arguments[i].Span));
            if (watched?.Tags.ContainsKey(key.Stored) == true || !named.Add(key.Stored)) continue;
            if (Check(session, key, earlierKeys: keys.Count + (watched?.Tags.Count ?? 0)) is { } error) return error;
            keys.Add(key);
        }

        return null;
    }

    private static RespValue? Check(RedisSession session, TransactionKey key, int earlierKeys)
    {
        if (earlierKeys >= Transact.MaximumKeys) return _tooManyKeys;
        if (session.Services.Cluster.Ring is null) return LoginCommands.Loading;
        return KeyAccessRules.Check(session, key.Database, key.Stored, KeyAccess.Read)
            ?? KeyAccessRules.CheckStrong(session, key.Database, key.Stored);
    }

    /// <summary>Returns the first error, if any.</summary>
    private static async ValueTask<RespValue?> WatchAllAsync(RedisSession session, List<TransactionKey> keys)
    {
        RespValue? error = null;
        await StepSender.ForEachAsync(keys, async key =>
        {
            if (error is not null) return;
            var reply = await WatchAsync(session, key).ConfigureAwait(false);
            if (reply.IsError) error ??= reply;
        }).ConfigureAwait(false);
        return error;
    }

    private static async ValueTask<RespValue> WatchAsync(RedisSession session, TransactionKey key)
    {
        var read = new TagOperation(key.Stored, ReadLevel.ETag);
        var reply = await session.RunInQueueAsync(read).ConfigureAwait(false);
        if (reply.IsError) return reply;

        var tag = read.Tag ?? await ReadMissingTagAsync(session, key.Stored).ConfigureAwait(false);
        if (tag is null) return RedisFailures.ToError(new RequestTimeout(0, 0), isWrite: false);
        session.Transaction.Watched ??= new WatchedKeys(key, WasFirstMissing: read.Tag is null);
        session.Transaction.Watched.Tags[key.Stored] = tag.Value;
        session.Transaction.Watched.ExpectsCleanup |= read.ExpectsCleanup;
        return reply;
    }

    /// <summary>A plain read omits the tag of a missing key, which reveals that it was set and deleted. Returns null on failure.</summary>
    private static async ValueTask<ulong?> ReadMissingTagAsync(RedisSession session, byte[] key)
    {
        var engine = session.Services.Transactions;
        var step = await session.Services.Keys.RepeatWhileHeldAsync(ReadAsync, engine.Environment.DefaultDeadline).ConfigureAwait(false);
        return (step as KeyRead)?.Tag;

        ValueTask<ClientReply> ReadAsync(long deadline) => engine.Steps.ReadOrFailAsync(key, deadline);
    }
}
