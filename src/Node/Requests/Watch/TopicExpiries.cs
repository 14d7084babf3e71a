using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The number of expiry times that all topics may still track.</summary>
internal sealed class ExpiryBudget(int limit)
{
    public int Left { get; set; } = limit;
}

/// <summary>Tracks when the values of a topic expire, because an ordinary key expires without a commit to report.</summary>
/// <remarks>
/// If the budget is spent, the latest times are dropped, and only the earliest of those is kept as the <see cref="Horizon"/>. A resumed
/// watcher also lowers the horizon, because another node has read its values. At the horizon, an <see cref="ExpirySearch"/> finds
/// the values that have expired, and the next ones to expire. All times are Unix milliseconds.
/// </remarks>
internal sealed class TopicExpiries(ExpiryBudget budget)
{
    private static readonly Comparer<(long Time, ReadOnlyMemory<byte> Key)> ByTime = Comparer<(long Time, ReadOnlyMemory<byte> Key)>.Create(
        (x, y) => x.Time != y.Time ? x.Time.CompareTo(y.Time) : KeyComparer.Instance.Compare(x.Key, y.Key));

    private readonly Dictionary<ReadOnlyMemory<byte>, long> _byKey = new(KeyComparer.Instance);
    private readonly SortedSet<(long Time, ReadOnlyMemory<byte> Key)> _byTime = new(ByTime);

    /// <summary>The earliest time at which an untracked value may expire.</summary>
    public long Horizon { get; private set; } = ResolvedKey.Never;

    /// <summary>The earliest time that the search in progress may still find.</summary>
    public long ListingFrom { get; private set; } = ResolvedKey.Never;

    /// <summary>True once a search has found too many keys to list them again.</summary>
    public bool IsPrefixLarge { get; set; }

    /// <summary>The earliest tracked time.</summary>
    public long NextTracked => _byTime.Count > 0 ? _byTime.Min.Time : ResolvedKey.Never;

    /// <summary>Every expiry before this time has been published.</summary>
    public long Earliest => Math.Min(NextTracked, Math.Min(Horizon, ListingFrom));

    public IEnumerable<ReadOnlyMemory<byte>> DueAt(long now) => _byTime.TakeWhile(entry => entry.Time <= now).Select(entry => entry.Key);

    /// <summary>Tracks the result of a read. Returns true if it must be published, because a value may have expired.</summary>
    public bool Observe(ResolvedKey resolved)
    {
        var isSought = resolved.ExpiredAt >= Math.Min(Horizon, ListingFrom);
        var wasTracked = _byKey.TryGetValue(resolved.Key, out var time);
        if (wasTracked && time == resolved.NextExpiry) return isSought;
        if (wasTracked) Remove((time, resolved.Key));
        var isExpiry = wasTracked || isSought;
        if (resolved.NextExpiry == ResolvedKey.Never) return isExpiry;

        _byKey.Add(resolved.Key, resolved.NextExpiry);
        _byTime.Add((resolved.NextExpiry, resolved.Key));
        // Every topic may track one time, so a single key never needs a listing.
        if (--budget.Left < 0 && _byTime.Count > 1)
        {
            LowerHorizon(_byTime.Max.Time);
            Remove(_byTime.Max);
        }

        return isExpiry;
    }

    public void LowerHorizon(long time) => Horizon = Math.Min(Horizon, time);

    public void BeginListing() => (ListingFrom, Horizon) = (Horizon, ResolvedKey.Never);

    public void AdvanceListing(long time) => ListingFrom = Math.Max(ListingFrom, time);

    public void EndListing() => ListingFrom = ResolvedKey.Never;

    public void Clear()
    {
        while (_byTime.Count > 0) Remove(_byTime.Min);
    }

    private void Remove((long Time, ReadOnlyMemory<byte> Key) entry)
    {
        _byKey.Remove(entry.Key);
        _byTime.Remove(entry);
        budget.Left++;
    }
}
