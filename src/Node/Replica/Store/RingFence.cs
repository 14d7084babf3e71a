using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Rejects requests that were routed by a ring older than the last change to their partition's replica set, because their coordinator does
/// not know which replicas it must contact.
/// </summary>
/// <remarks>
/// Requests are checked when they take effect, not when they arrive, so a request that became stale while queued is not applied. Once a
/// store has adopted a ring with a <em>pending</em> move (<see cref="AppliedRing"/>), any later read from it includes every write whose
/// coordinator was unaware of the new replicas. Likewise, a store that has adopted a new mark term accepts no stray copy whose mark may
/// have been lost, so a <see cref="HoldingsSurvey"/> finds all of those.
/// </remarks>
internal sealed class RingFence
{
    /// <summary>The epoch of the first ring with the current mark term that this store has used.</summary>
    private long _termBeganIn;

    /// <summary>The store's ring; null until the node has one.</summary>
    public Ring? Ring
    {
        get;
        set
        {
            if (value is not null && value.MarkTerm != (field?.MarkTerm ?? 0)) _termBeganIn = value.Epoch;
            field = value;
        }
    }

    /// <summary>Returns the rejection for a stale request, or null if the request may proceed.</summary>
    public ReplicaRefusal? Refusal(ReplicaRequest request, long ringEpoch)
    {
        if (Ring is not { } ring) return null;
        if (request is AssignDotRequest write && write.ObservedInTerm < ring.MarkTerm)
            return new ReplicaRefusal(RefusalReason.StalePurge, "a member has left since the record was read");
        if (ringEpoch >= ring.Epoch || TokensOf(request) is not { } tokens) return null;
        if (ringEpoch < _termBeganIn && request is ReplicaStore store && store.HintFor != default)
            return new ReplicaRefusal(RefusalReason.StaleRing, $"the request used ring {ringEpoch}, but the members have changed since");
        var changed = ChangedIn(ring, tokens);
        return ringEpoch >= changed ? null : new ReplicaRefusal(
            RefusalReason.StaleRing, $"the request used ring {ringEpoch}, but the partition's replicas changed in ring {changed}");
    }

    /// <summary>True if a request for the token that was routed by the given ring may proceed.</summary>
    public bool Allows(Token token, long ringEpoch) => Ring is not { } ring || ringEpoch >= ChangedIn(ring, new TokenRange(token, token));

    /// <summary>True if the token's replica set is not changing and has not changed since the given ring.</summary>
    public bool IsPartitionStable(Token token, long ringEpoch) =>
        Ring is not { } ring
        || (ring.PartitionAt(ring.PartitionOf(token)) is { Phase: MovePhase.None } partition && partition.ChangedInEpoch <= ringEpoch);

    /// <summary>
    /// The ring epoch in which the replica set of any of these tokens last changed. The tokens can span several partitions if a partition
    /// was split after the request was sent.
    /// </summary>
    public static long ChangedIn(Ring ring, TokenRange tokens)
    {
        var changed = 0L;
        for (var (partition, end) = (ring.PartitionOf(tokens.First), ring.PartitionOf(tokens.Last)); partition <= end; partition++)
            changed = Math.Max(changed, ring.PartitionAt(partition).ChangedInEpoch);
        return changed;
    }

    private static TokenRange? TokensOf(ReplicaRequest request) => request switch
    {
        ReplicaRead read => One(read.Key),
        ReplicaStore store => One(store.Key),
        AssignDotRequest dotRequest => One(dotRequest.Key),
        RegisterRequest register => One(register.Key),
        StoreChosenRegister chosen => One(chosen.Key),
        PartitionPrepare prepare => new TokenRange(new Token(prepare.FirstToken), new Token(prepare.LastToken)),
        IngestRequest ingest => ingest.Tokens,
        ReplicaScan { From.Length: >= RowKey.TokenBytes } scan => new TokenRange(RowKey.TokenOf(scan.From.Span), LastOf(scan)),
        ReplicaKeyScan or RegisterVectorQuery => new TokenRange(default, new Token(ulong.MaxValue)),
        _ => null,
    };

    private static TokenRange One(ReadOnlyMemory<byte> key)
    {
        var token = Token.Of(key.Span);
        return new TokenRange(token, token);
    }

    /// <summary>The last token of a scan. A scan ends at a partition boundary or at the end of the token space.</summary>
    private static Token LastOf(ReplicaScan scan)
    {
        if (scan.Until.Length < RowKey.TokenBytes) return new Token(ulong.MaxValue);
        var (first, until) = (RowKey.TokenOf(scan.From.Span), RowKey.TokenOf(scan.Until.Span));
        return scan.Until.Length > RowKey.TokenBytes || until <= first ? until : new Token(until.Value - 1);
    }
}

/// <summary>
/// Tracks the latest ring that all of a node's stores have adopted. No write routed by an older ring can still bypass the fence.
/// Thread-safe.
/// </summary>
internal sealed class AppliedRing(int stores)
{
    private readonly long[] _epochs = new long[stores];
    private long _limit = long.MaxValue;

    /// <summary>Caps <see cref="Epoch"/>. A ring that is not on disk does not count, because a restart would undo it.</summary>
    public long Limit
    {
        get => Volatile.Read(ref _limit);
        set => Volatile.Write(ref _limit, value);
    }

    /// <summary>The ring's epoch; 0 until every store has adopted a ring.</summary>
    public long Epoch
    {
        get
        {
            var least = long.MaxValue;
            for (var store = 0; store < _epochs.Length; store++) least = Math.Min(least, Volatile.Read(ref _epochs[store]));
            return Math.Min(least, Limit);
        }
    }

    /// <summary>Records that a store has adopted a ring and that its writes from before that point are durable.</summary>
    public void Note(int store, long epoch) => Volatile.Write(ref _epochs[store], epoch);
}
