namespace AkkaKv.Node;

/// <summary>The commands that take several keys. Those whose purpose is atomicity fail in a scope that works key by key.</summary>
internal static class MultiKeyCommands
{
    private const CommandTraits Reads = CommandTraits.Concurrent;
    private const CommandTraits Writes = CommandTraits.Concurrent | CommandTraits.Write;

    private static readonly KeyPositions _all = new(1, -1);
    private static readonly KeyPositions _pairs = new(1, -1, 2);
    private static readonly KeyPositions _two = new(1, 2);
    private static readonly RespValue _noSuchKey = RespValue.Error("ERR no such key");
    private static readonly RespValue _sameObject = RespValue.Error("ERR source and destination objects are the same");

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new MultiKeyCommand("del", -2, Writes, DeleteAsync) { Keys = _all },
        new MultiKeyCommand("unlink", -2, Writes, DeleteAsync) { Keys = _all },
        new MultiKeyCommand("exists", -2, Reads, CountExistingAsync) { Keys = _all },
        new MultiKeyCommand("touch", -2, Reads, CountExistingAsync) { Keys = _all },
        new MultiKeyCommand("mget", -2, Reads, GetAsync) { Keys = _all },
        new MultiKeyCommand("mset", -3, Writes, SetAsync) { Keys = _pairs },
        new MultiKeyCommand("msetnx", -3, Writes, SetIfMissingAsync) { Keys = _pairs },
        new MultiKeyCommand("msetex", -4, Writes, SetWithOptionsAsync) { Keys = KeyPositions.Counted(1, step: 2) },
        new MultiKeyCommand("lcs", -3, Reads, CompareAsync) { Keys = _two },
        // These write after they have read, so a later command must not start meanwhile.
        new MultiKeyCommand("copy", -3, CommandTraits.Write, CopyAsync) { Keys = _two },
        new MultiKeyCommand("bitop", -4, CommandTraits.Write, CombineBitsAsync) { Keys = new KeyPositions(2, -1) },
        new MultiKeyCommand("rename", 3, Writes, (scope, names) => RenameAsync(scope, names, replaces: true)) { Keys = _two },
        new MultiKeyCommand("renamenx", 3, Writes, (scope, names) => RenameAsync(scope, names, replaces: false)) { Keys = _two },
        new MultiKeyCommand("move", 3, Writes | CommandTraits.UsesOtherKeys, MoveAsync) { Keys = new KeyPositions(1, 1) },
    ];

    private static ValueTask<RespValue> DeleteAsync(IKeyScope scope, CommandArguments arguments) =>
        SumAsync(scope, arguments, KeyAccess.Delete, static (key, _) =>
        {
            var count = key.Exists ? 1 : 0;
            key.Delete();
            return RespValue.Integer(count);
        });

    private static ValueTask<RespValue> CountExistingAsync(IKeyScope scope, CommandArguments arguments) =>
        SumAsync(scope, arguments, KeyAccess.Read, static (key, _) => RespValue.Integer(key.Exists ? 1 : 0));

    private static async ValueTask<RespValue> SumAsync(
        IKeyScope scope, CommandArguments arguments, KeyAccess access, Func<KeyState, int, RespValue> count)
    {
        var counts = await new KeyByKey(scope, arguments, 1, arguments.Count - 1).RunAsync(access, count).ConfigureAwait(false);
        var sum = 0L;
        foreach (var item in counts.Items) sum += item.Number;
        return counts.IsError ? counts : RespValue.Integer(sum);
    }

    private static ValueTask<RespValue> GetAsync(IKeyScope scope, CommandArguments arguments) =>
        new KeyByKey(scope, arguments, 1, arguments.Count - 1)
            .RunAsync(KeyAccess.Read, static (key, _) => key.IsCollection ? RespValue.Null : StringCommands.Get(key));

    private static async ValueTask<RespValue> SetAsync(IKeyScope scope, CommandArguments arguments)
    {
        if (arguments.Count % 2 == 0) return RedisErrors.WrongArity("mset");
        var reply = await SetPairsAsync(new KeyByKey(scope, arguments, 1, arguments.Count / 2, 2), default, "mset").ConfigureAwait(false);
        return reply.IsError ? reply : RespValue.Ok;
    }

    private static ValueTask<RespValue> SetIfMissingAsync(IKeyScope scope, CommandArguments arguments) => arguments.Count % 2 == 0
        ? new(RedisErrors.WrongArity("msetnx"))
        : SetPairsAsync(new KeyByKey(scope, arguments, 1, arguments.Count / 2, 2), new() { Condition = SetCondition.IfMissing }, "msetnx");

    private static ValueTask<RespValue> SetWithOptionsAsync(IKeyScope scope, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(1, out var count) || count is < 1 or > int.MaxValue)
            return new(RespValue.Error("ERR invalid numkeys value"));
        if (2 * count > arguments.Count - 2) return new(RespValue.Error("ERR wrong number of key-value pairs"));
        return SetOptions.Parse(arguments, 2 + (2 * (int)count)) is
        { ReturnsOldValue: false, Condition: SetCondition.None or SetCondition.IfMissing or SetCondition.IfExists } options
            ? SetPairsAsync(new KeyByKey(scope, arguments, 2, (int)count, 2), options, "msetex")
            : new(RedisErrors.Syntax);
    }

    /// <summary>Sets each key to the argument that follows it. Returns 1, or 0 if the condition does not hold.</summary>
    private static async ValueTask<RespValue> SetPairsAsync(KeyByKey pairs, SetOptions options, string command)
    {
        var (arguments, cluster) = (pairs.Arguments, pairs.Scope.Session.Services.Cluster);
        var last = pairs.First + (2 * (pairs.Count - 1));
        for (var index = pairs.First; index <= last; index += 2)
        {
            // A trial run finds an invalid expiry time or a value that is too large before any key is written.
            var trial = new KeyState(cluster.Time.GetUtcNow().ToUnixTimeMilliseconds(), cluster.ValueBytesLimit);
            if (StringCommands.Set(trial, arguments[index + 1], options, command) is { IsError: true } invalid) return invalid;
            if (options.Condition != SetCondition.None && !IsAtomic(pairs.Scope)
                && !arguments[index].Span.SequenceEqual(arguments[last].Span))
                return CrossSlot(pairs.Scope);
        }

        if (options.Condition != SetCondition.None && IsAtomic(pairs.Scope))
        {
            var (mustExist, holds) = (options.Condition == SetCondition.IfExists, true);
            var read = await pairs.RunAsync(KeyAccess.Update, (key, _) =>
            {
                holds &= key.Exists == mustExist;
                return RespValue.Ok;
            }).ConfigureAwait(false);
            if (read.IsError || !holds) return read.IsError ? read : RespValue.Integer(0);
            options = options with { Condition = SetCondition.None };
        }

        if (options.Condition != SetCondition.None) pairs = pairs with { First = last, Count = 1 };
        var access = KeyAccessRules.IsPlain(options) ? KeyAccess.Overwrite : KeyAccess.Update;
        var replies = await pairs.RunAsync(access, (key, index) => StringCommands.Set(key, arguments[index + 1], options, command))
            .ConfigureAwait(false);
        return replies.IsError ? replies : RespValue.Integer(replies.Items[0].Kind == RespKind.Null ? 0 : 1);
    }

    private static async ValueTask<RespValue> CompareAsync(IKeyScope scope, CommandArguments arguments)
    {
        var values = await new KeyByKey(scope, arguments, 1, 2).RunAsync(KeyAccess.Read, static (key, _) => key.IsCollection
            ? RespValue.Error("ERR The specified keys must contain string values")
            : RespValue.Bulk(key.Value)).ConfigureAwait(false);
        return values.IsError ? values : Lcs.Run(values.Items[0].Bytes.Span, values.Items[1].Bytes.Span, arguments);
    }

    private static async ValueTask<RespValue> CopyAsync(IKeyScope scope, CommandArguments arguments)
    {
        var (database, replaces) = ((long)scope.Database, false);
        for (var i = 3; i < arguments.Count; i++)
        {
            if (arguments.Is(i, "REPLACE"u8)) replaces = true;
            else if (!arguments.Is(i, "DB"u8) || ++i == arguments.Count) return RedisErrors.Syntax;
            else if (!arguments.TryGetInteger(i, out database)) return RedisErrors.NotAnInteger;
            else if (database < 0 || database >= scope.Session.Services.Prefixes.Count) return RedisErrors.DatabaseOutOfRange;
        }

        return await CopyValueAsync(scope, arguments[1], (int)database, arguments[2], replaces).ConfigureAwait(false);
    }

    /// <summary>Returns 1, or 0 if the source is missing or the target may not be replaced.</summary>
    private static async ValueTask<RespValue> CopyValueAsync(
        IKeyScope scope, ReadOnlyMemory<byte> name, int database, ReadOnlyMemory<byte> target, bool replaces, bool isMove = false)
    {
        if (database == scope.Database && name.Span.SequenceEqual(target.Span)) return _sameObject;
        var access = replaces ? KeyAccess.Overwrite : KeyAccess.Update;
        if (scope.Check(database, target, access) is { } denied) return denied;
        var source = default(KeyState);
        var read = await scope.RunAsync(scope.Database, name, KeyAccess.Read, (key, _) =>
        {
            source = key.Copy();
            return RespValue.Integer(0);
        }).ConfigureAwait(false);
        if (read.IsError || !source!.Exists) return read;
        if (source.HeadType is not null && !IsAtomic(scope)) return CrossSlot(scope);
        return await scope.RunAsync(database, target, access, (key, _) => CollectionCommand.Guard(Take, key, _)).ConfigureAwait(false);

        RespValue Take(KeyState key, CommandArguments _)
        {
            if (key.Exists && !replaces) return RespValue.Integer(0);
            key.Take(source, isMove);
            return RespValue.Integer(1);
        }
    }

    private static async ValueTask<RespValue> CombineBitsAsync(IKeyScope scope, CommandArguments arguments)
    {
        if (BitOperation.Parse(arguments, out var operation) is { } invalid) return invalid;
        if (scope.Check(scope.Database, arguments[2], KeyAccess.Overwrite) is { } denied) return denied;
        var sources = await new KeyByKey(scope, arguments, 3, arguments.Count - 3)
            .RunAsync(KeyAccess.Read, static (key, _) => StringCommands.Get(key)).ConfigureAwait(false);
        if (sources.IsError) return sources;
        var result = BitOperation.Apply(operation, sources.Items);
        return await scope.RunAsync(scope.Database, arguments[2], KeyAccess.Overwrite, (key, _) =>
        {
            if (result.Length == 0) key.Delete();
            else key.Set(result, "", expiresAt: null);
            return RespValue.Integer(result.Length);
        }).ConfigureAwait(false);
    }

    private static async ValueTask<RespValue> RenameAsync(IKeyScope scope, CommandArguments arguments, bool replaces)
    {
        var (isSame, unchanged) = (arguments[1].Span.SequenceEqual(arguments[2].Span), replaces ? RespValue.Ok : RespValue.Integer(0));
        if (!isSame && !IsAtomic(scope)) return CrossSlot(scope);
        var read = await scope.RunAsync(scope.Database, arguments[1], KeyAccess.Read, (key, _) => key.Exists ? unchanged : _noSuchKey)
            .ConfigureAwait(false);
        if (isSame || read.IsError) return read;
        var moved = await MoveValueAsync(scope, arguments[1], scope.Database, arguments[2], replaces).ConfigureAwait(false);
        return replaces && !moved.IsError ? RespValue.Ok : moved;
    }

    private static ValueTask<RespValue> MoveAsync(IKeyScope scope, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(2, out var database)) return new(RedisErrors.NotAnInteger);
        if (database < 0 || database >= scope.Session.Services.Prefixes.Count) return new(RedisErrors.DatabaseOutOfRange);
        return IsAtomic(scope) ? MoveValueAsync(scope, arguments[1], (int)database, arguments[1], replaces: false) : new(CrossSlot(scope));
    }

    private static async ValueTask<RespValue> MoveValueAsync(
        IKeyScope scope, ReadOnlyMemory<byte> name, int database, ReadOnlyMemory<byte> target, bool replaces)
    {
        var copied = await CopyValueAsync(scope, name, database, target, replaces, isMove: true).ConfigureAwait(false);
        return copied.IsError || copied.Number == 0 ? copied : await scope.RunAsync(scope.Database, name, KeyAccess.Delete, (key, _) =>
        {
            key.Delete();
            return copied;
        }).ConfigureAwait(false);
    }

    private static bool IsAtomic(IKeyScope scope) => scope is KeyTransaction { HasAllKeys: true };

    private static RespValue CrossSlot(IKeyScope scope) =>
        (scope as KeyTransaction)?.AbortForSeveralKeys() ?? RedisFailures.CrossSlot;
}
