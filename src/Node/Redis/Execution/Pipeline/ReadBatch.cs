using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Answers consecutive calls that only read their declared keys, from one snapshot of those keys.</summary>
/// <remarks>
/// It answers the calls before the first one that needs more: an unsettled key, or a collection with a head. Those calls are all linearized
/// at the snapshot, and the others run afterward, so the connection's order holds. No other call of the connection may be running.
/// </remarks>
internal sealed class ReadBatch(RedisSession session, int expectedCalls) : ICallBatch, IKeyScope
{
    /// <summary>The batch leaves out its remaining calls once its replies have this size.</summary>
    private const int ReplyBytesLimit = 1024 * 1024;

    /// <summary>Each call, and the position after its last key.</summary>
    private readonly List<(DataCall Call, int KeysEnd)> _calls = new(expectedCalls);
    private readonly List<ReadOnlyMemory<byte>> _keys = new(expectedCalls);
    private readonly List<RespValue> _replies = new(expectedCalls);
    private KeysRead? _read;

    /// <summary>The positions of the running call's keys.</summary>
    private int _keysStart, _keysEnd;

    /// <summary>The position of the key that the running call has used last.</summary>
    private int _lastUsed;

    public int Count => _calls.Count;

    public int KeyCount => _keys.Count;

    public int AnsweredCount => _replies.Count;

    public RedisSession Session => session;

    public int Database { get; } = session.Database;

    private RedisServices Services => session.Services;

    /// <summary>Adds a call, unless it does more than read valid strong keys, or its keys do not fit.</summary>
    public bool TryAdd(DataCall call)
    {
        if (!call.IsPlainRead || Services.Cluster.Ring is not { } ring) return false;
        var before = _keys.Count;
        if (call.OnlyKey is { } only ? TryAddKey(session.StoredKey(only.Span), ring) : TryAddKeys(call, ring))
        {
            _calls.Add((call, _keys.Count));
            return true;
        }

        _keys.RemoveRange(before, _keys.Count - before);
        return false;
    }

    /// <summary>Returns false if not even the first call has a reply.</summary>
    public async ValueTask<bool> CommitAsync()
    {
        _read = await Services.CallEngineAsync(_ => ReadAsync()).ConfigureAwait(false) as KeysRead;
        if (_read is null) return false;
        var replyBytes = default(ReplyBudget);
        foreach (var (call, keysEnd) in _calls)
        {
            _keysStart = _keysEnd;
            _keysEnd = keysEnd;
            if (replyBytes.Bytes >= ReplyBytesLimit || !HasPlainValues()) break;
            _lastUsed = _keysStart;
            _replies.Add(call.Read(this));
            replyBytes.TryAdd(_replies[^1]);
        }

        return _replies.Count > 0;
    }

    public ValueTask<RespValue> ReplyAsync(int index) => new(_replies[index]);

    public RespValue? Check(int database, ReadOnlyMemory<byte> key, KeyAccess access) =>
        KeyAccessRules.Check(session, database, _keys[PositionOf(database, key.Span)].Span, access);

    public ValueTask<RespValue> RunAsync(
        int database, ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments = default)
    {
        Invariant.Assert(access == KeyAccess.Read);
        var position = PositionOf(database, key.Span);
        if (KeyAccessRules.Check(session, database, _keys[position].Span, access) is { } denied) return new(denied);
        var state = KeySnapshot.Of(_read!.Registers[position]!, _read.Now).ToState(_read.Now, Services.Cluster.ValueBytesLimit);
        Services.Keys.Lookups.Record(access, state);
        var reply = apply(state, arguments);
        Invariant.Assert(!state.IsChanged);
        return new(reply);
    }

    private bool TryAddKeys(DataCall call, Ring ring)
    {
        foreach (var use in call.Keys)
        {
            if (!TryAddKey(use.Key, ring)) return false;
        }

        return true;
    }

    private bool TryAddKey(ReadOnlyMemory<byte> key, Ring ring)
    {
        var isValid = key.Length is > 0 and <= KeyLimits.MaximumBytes && ring.Conflicts.IsStrong(key.Span);
        if (!isValid || _keys.Count == ReadKeys.MaximumKeys) return false;
        _keys.Add(key);
        return true;
    }

    /// <summary>Runs on the router's loop.</summary>
    private ValueTask<ClientReply> ReadAsync()
    {
        // Check before the read. Afterward, another client could have settled the write, and this one would miss its effect.
        return Services.Keys.Uncertain.ContainsAny(_keys)
            ? new(new NotReady("an earlier write of a key is unconfirmed"))
            : Services.Cluster.SendAsync(new ReadKeys(_keys) { IsSnapshot = true });
    }

    /// <summary>True if the running call's keys are settled, and none of them needs pages.</summary>
    private bool HasPlainValues()
    {
        for (var position = _keysStart; position < _keysEnd; position++)
        {
            if (_read!.Registers[position] is not { } register) return false;
            if (CollectionTypes.IsReserved(register.ContentType)) return false;
        }

        return true;
    }

    /// <summary>Commands use their keys in the declared order, so the search begins at the last one that was used.</summary>
    private int PositionOf(int database, ReadOnlySpan<byte> name)
    {
        Invariant.Assert(database == Database);
        var prefixLength = Services.Prefixes[database].Length;
        for (var tried = 0; tried < _keysEnd - _keysStart; tried++)
        {
            if (_keys[_lastUsed].Span[prefixLength..].SequenceEqual(name)) return _lastUsed;
            _lastUsed = _lastUsed + 1 < _keysEnd ? _lastUsed + 1 : _keysStart;
        }

        throw new InvalidOperationException("A command has read a key that it did not declare.");
    }
}
