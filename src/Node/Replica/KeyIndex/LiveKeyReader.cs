using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads one page of a key index without its expired entries, and measures what a compaction of the range would keep.</summary>
/// <param name="now">The verified Unix time in milliseconds; null to skip nothing.</param>
/// <param name="skipLimit">The number of expired entries after which the page ends.</param>
internal sealed class LiveKeyReader(long? now, int skipLimit)
{
    /// <summary>The coordinator's clock decides what has expired, and it may differ from this one by twice the tolerance.</summary>
    private const long SkipAfterMilliseconds = 2 * ClockMonitor.ToleranceMilliseconds;

    /// <summary>If the clock goes back by more than this, the index may have to be built again.</summary>
    private const long RemoveAfterMilliseconds = 60_000;

    /// <summary>The size of a row in a table, excluding its key, rounded up.</summary>
    private const int RowOverheadBytes = 16;

    private int _skipped;
    private KeyLifetime _removable;
    private bool _hasWatched;

    /// <summary>The size of the entries that were read and must stay in the index.</summary>
    public long RetainedBytes { get; private set; }

    /// <inheritdoc cref="ReplicaKeyScan.ExpiredSince"/>
    public long? ExpiredSince { get; init; }

    /// <inheritdoc cref="KeyIndex.IsWatched"/>
    public Func<ReadOnlyMemory<byte>, bool> IsWatched { get; init; } = _ => false;

    /// <summary>The longest lifetime among the entries that were read and may be removed.</summary>
    public KeyLifetime Removable => _hasWatched ? KeyLifetime.None : _removable;

    public bool IsLive(KeyChange entry) =>
        entry.IsAdded && !entry.Lifetime.HasEndedBy((ExpiredSince < now ? ExpiredSince : now) - SkipAfterMilliseconds);

    /// <summary>Reads a page from entries whose keys are valid only until the next one is requested.</summary>
    public KeyIndexPage Read(IEnumerable<KeyChange> entries, ReplicaKeyScan scan)
    {
        var page = KeyIndexPage.Of(Candidates(entries), scan);
        return _skipped < skipLimit ? page : page with { IsEnd = false };
    }

    private IEnumerable<ReadOnlyMemory<byte>> Candidates(IEnumerable<KeyChange> entries)
    {
        foreach (var entry in entries)
        {
            var isOld = entry.Lifetime.HasEndedBy(now - RemoveAfterMilliseconds);
            _hasWatched = _hasWatched || (isOld && entry.Index == KeyChange.KeyOrder && IsWatched(entry.Key));
            if (isOld && !_hasWatched) _removable = KeyLifetime.Longer(_removable, entry.Lifetime);
            else RetainedBytes += entry.Key.Length + RowOverheadBytes;

            var isLive = IsLive(entry);
            if (!isLive) _skipped++;

            // A page covers the range up to its last key, so one expired key marks where the next page begins.
            if (isLive || _skipped == skipLimit) yield return entry.Key.ToArray();
            if (_skipped == skipLimit) yield break;
        }
    }
}
