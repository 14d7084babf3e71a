using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Answers calls that only read their declared keys, from one snapshot of those keys.</summary>
/// <remarks>
/// It answers the calls before the first one that needs more: an unsettled key, or a collection with a head. Those calls are all linearized
/// at the snapshot, and the others run afterward, so the connection's order holds.
/// </remarks>
internal sealed class ReadBatch(RedisSession session, int expectedCalls) : LocalBatch(session, expectedCalls)
{
    private readonly List<ReadOnlyMemory<byte>> _keys = new(expectedCalls);

    /// <summary>The position of each call's first key, followed by the number of keys.</summary>
    private readonly List<int> _starts = new(expectedCalls + 1) { 0 };

    public int KeyCount => _keys.Count;

    /// <summary>True if the snapshot lacks the first key, which is either being written or too large for a vector.</summary>
    public bool IsFirstKeyUnsettled { get; private set; }

    /// <summary>True if the values did not all fit in the snapshot.</summary>
    public bool HasOmittedValues { get; private set; }

    /// <summary>Adds a call, unless it does more than read valid strong keys, or its keys do not fit.</summary>
    public bool TryAdd(DataCall call)
    {
        if (!call.IsPlainRead || call.ExpectsOutage || Services.Cluster.Ring is not { } ring) return false;
        var before = _keys.Count;
        if (call.OnlyKey is { } only ? TryAddKey(Session.StoredKey(only.Span), ring) : TryAddKeys(call, ring))
        {
            Calls.Add(call);
            _starts.Add(_keys.Count);
            return true;
        }

        _keys.RemoveRange(before, _keys.Count - before);
        return false;
    }

    /// <summary>Returns false if not even the first call has a reply.</summary>
    public override async ValueTask<bool> CommitAsync()
    {
        if (await ReadAsync().ConfigureAwait(false) is not KeysRead read) return false;
        IsFirstKeyUnsettled = read.Registers[0] is null;
        HasOmittedValues = read.OmittedBytes > 0;
        await RunAsync(new SnapshotView(Services.Keys, _keys, read)).ConfigureAwait(false);
        ReleaseReplies();
        return AnsweredCount > 0;
    }

    protected override ICall? Peek(KeyView view)
    {
        if (base.Peek(view) is not { } call) return null;
        return ((SnapshotView)view).TrySelect(_starts[AnsweredCount], _starts[AnsweredCount + 1]) ? call : null;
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

    private ValueTask<ClientReply> ReadAsync()
    {
        // Check before the read. Afterward, another client could have settled the write, and this one would miss its effect.
        var scheduler = Services.Keys.Scheduler;
        return scheduler.UncertainBytes > 0 && _keys.Exists(scheduler.IsUncertain)
            ? new(new NotReady("an earlier write of a key is unconfirmed"))
            : Services.Cluster.SendAsync(new ReadKeys(_keys) { IsSnapshot = true });
    }
}
