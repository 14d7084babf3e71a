using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a purge which <see cref="RetryMarks"/> no late attempt can need anymore. Thread-safe.</summary>
/// <remarks>
/// <para>A mark has no timestamp, but is not newer than its record's latest version. That settles every key that has not been written for
/// <see cref="Milliseconds"/>.</para>
/// <para>A key that is written more often would keep its marks forever. Once it has <see cref="Pruning.ManyMarks"/>, one purge therefore
/// notes its version vector, and a later one forgets the marks that this vector covers.</para>
/// </remarks>
/// <param name="verifiedClock">The time in Unix milliseconds; null while a majority has not confirmed this node's clock.</param>
/// <param name="time">The monotonic clock.</param>
internal sealed class MarkRetention(Func<long?> verifiedClock, TimeProvider time)
{
    /// <summary>Further keys wait until a purge has freed a place.</summary>
    private const int SightingsLimit = 4_096;
    private const long SightingLifetimeMilliseconds = TimeSpan.MillisecondsPerDay;

    private readonly Lock _gate = new();
    private readonly Dictionary<RowId, (VersionVector Vector, long SeenAt)> _sightings = [];

    /// <summary>
    /// How long marks are kept. An attempt may take the longest request timeout to reach a node, and may then run for as long again. Both
    /// the writer's and this node's clock may be skewed.
    /// </summary>
    public static long Milliseconds { get; } =
        2 * ((long)RequestLimits.MaximumTimeout.TotalMilliseconds + ClockMonitor.ToleranceMilliseconds);

    /// <summary>True if the record has marks or an <see cref="UpdateHistory"/>, and is so recent that a retry may need them.</summary>
    public bool Retains(Record record) => (RetryMarks.Any(record) || record.HasMergeable) && !IsQuiet(record);

    /// <summary>True if a purge should prune the record's marks, or at least note its vector.</summary>
    public bool IsToPrune(Record record)
    {
        if (record.SupersededCopies.Length >= Pruning.ManyMarks) return true;
        return IsQuiet(record) && !ReferenceEquals(record.WithoutForgettableCopies(), record);
    }

    /// <summary>Returns the writes whose marks have expired, for a record that is being pruned.</summary>
    public VersionVector TakeExpired(RowId row, Record record)
    {
        var isQuiet = IsQuiet(record);
        var now = Monotonic.Milliseconds(time);
        lock (_gate)
        {
            if (isQuiet)
            {
                _sightings.Remove(row);
                return record.Vector;
            }

            if (!_sightings.TryGetValue(row, out var sighting))
            {
                Note(row, record, now);
                return VersionVector.Empty;
            }

            if (now - sighting.SeenAt < Milliseconds) return VersionVector.Empty;
            _sightings.Remove(row);
            return sighting.Vector;
        }
    }

    private bool IsQuiet(Record record) => record.LatestTimestamp.UnixMilliseconds <= verifiedClock() - Milliseconds;

    private void Note(RowId row, Record record, long now)
    {
        if (_sightings.Count >= SightingsLimit) RemoveAbandoned(now);
        if (_sightings.Count < SightingsLimit) _sightings.Add(row with { Key = row.Key.ToArray() }, (record.Vector, now));
    }

    /// <summary>No purge returns to a key that has been deleted or has moved away.</summary>
    private void RemoveAbandoned(long now)
    {
        foreach (var (row, sighting) in _sightings)
        {
            if (now - sighting.SeenAt > SightingLifetimeMilliseconds) _sightings.Remove(row);
        }
    }
}
