using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Stores the range hints that <see cref="LostHints"/> calls for. Runs one step at a time.</summary>
/// <remarks>
/// A takeover first waits for the hints that others hold for this node. A local fallback node may have the only remaining copy of a write,
/// and a node that is behind has more to compare. The wait is limited, because a backlog can last long, and clients wait for the takeover.
/// </remarks>
/// <param name="lost">Knows the data centers that need range hints.</param>
/// <param name="hints">The node's hints.</param>
/// <param name="self">This node.</param>
/// <param name="tryStore">See <see cref="StrayCopies.TryStoreRangeAsync"/>.</param>
/// <param name="isCatchingUp">Whether a reachable member may hold hints for this node.</param>
/// <param name="time">The clock.</param>
internal sealed class HintTakeover(
    LostHints lost, HintIndex hints, ReplicaId self, Func<ReplicaId, HintedRange, Task<bool>> tryStore, Func<bool> isCatchingUp,
    TimeProvider time)
{
    private Takeover? _current;
    private long? _dueSince;

    /// <summary>Begins a takeover if one is due. Returns true if <see cref="ContinueAsync"/> has work to do.</summary>
    public bool Prepare(Ring ring)
    {
        if (_current is not null) return true;
        var pending = ring.DataCenters.Select(name => lost.Check(name).Pending).OfType<PendingTakeover>().ToList();
        var now = Monotonic.Milliseconds(time);
        _dueSince = pending.Count == 0 ? null : _dueSince ?? now;
        if (pending.Count == 0 || (isCatchingUp() && now - _dueSince < lost.TakeoverAfter.TotalMilliseconds)) return false;
        _dueSince = null;
        var ranges = pending.SelectMany(takeover => RangesOf(ring, takeover)).GroupBy(hint => hint.Target, hint => hint.Range);
        _current = new Takeover(pending, now, ranges.ToDictionary(group => group.Key, group => group.ToList()));
        return true;
    }

    /// <summary>Stores the remaining range hints. Those whose range is being replayed are left for the next call.</summary>
    /// <returns>The data centers whose takeover is now complete.</returns>
    public async Task<IReadOnlyList<string>> ContinueAsync()
    {
        Invariant.Assert(_current is not null);
        var takeover = _current!;
        await Task.WhenAll(takeover.Remaining.Select(pair => StoreAsync(pair.Key, pair.Value))).ConfigureAwait(false);
        if (takeover.Remaining.Values.Any(ranges => ranges.Count > 0)) return [];
        foreach (var pending in takeover.Pending) lost.OnTakenOver(pending.DataCenter, takeover.BeganAt);
        _current = null;
        return [.. takeover.Pending.Select(pending => pending.DataCenter)];
    }

    /// <summary>
    /// Includes the partitions in which this node is a fallback, because their local owners may lack its records. A remote owner that is
    /// still copying a partition needs no hint of its own (<see cref="HintRecipients"/>).
    /// </summary>
    private IEnumerable<(ReplicaId Target, HintedRange Range)> RangesOf(Ring ring, PendingTakeover takeover) =>
        from partition in Enumerable.Range(0, ring.Document.Partitions.Length)
        let tokens = ring.RangeOf(partition)
        where ring.WriteOwnerIdsOf(partition).Contains(self) || hints.AnyIn(tokens.First, tokens.Last)
        from owner in ring.OwnerIdsOf(partition)
        where ring.MemberOf(owner)?.DataCenter == takeover.DataCenter
        select (owner, new HintedRange(tokens.First, tokens.Last, takeover.OldestAt));

    private async Task StoreAsync(ReplicaId target, List<HintedRange> remaining)
    {
        foreach (var range in remaining.ToList())
        {
            if (await tryStore(target, range).ConfigureAwait(false)) remaining.Remove(range);
        }
    }

    private sealed record Takeover(List<PendingTakeover> Pending, long BeganAt, Dictionary<ReplicaId, List<HintedRange>> Remaining);
}
