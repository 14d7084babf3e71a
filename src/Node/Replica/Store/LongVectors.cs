using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tracks the partitions in which this node has written keys with long version vectors, which result from crashes, purges and replaced
/// members, or with many retry marks. These partitions are pruned early, without waiting for a repair job.
/// </summary>
/// <remarks>
/// <see cref="Note"/> is thread-safe; the other methods allow one caller at a time. Holds at most one entry per partition.
/// </remarks>
internal sealed class LongVectors
{
    private static readonly Backoff PurgeBackoff = new(10_000, 1024 * 10_000);

    private readonly ConcurrentDictionary<TokenRange, (long NotBefore, int Failures)> _partitions = new();
    private readonly ConcurrentDictionary<TokenRange, long> _pausedUntil = new();

    /// <summary>Records that a key in the partition has a long vector.</summary>
    public void Note(TokenRange partition) => _partitions.TryAdd(partition, default);

    /// <summary>Returns a partition that is due to be purged, or null.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="canPurge">False for a partition that is blocked; null if none is.</param>
    public TokenRange? Next(long now, Func<TokenRange, bool>? canPurge = null)
    {
        foreach (var (partition, state) in _partitions)
        {
            var isDue = state.NotBefore <= now && _pausedUntil.GetValueOrDefault(partition) <= now;
            if (isDue && canPurge?.Invoke(partition) != false) return partition;
        }

        return null;
    }

    /// <summary>Removes a partition after a successful purge.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="pausedUntil">The partition is not due again before this time, in monotonic milliseconds.</param>
    public void Done(TokenRange partition, long pausedUntil = 0)
    {
        _pausedUntil[partition] = pausedUntil;
        _partitions.TryRemove(partition, out _);
    }

    /// <summary>Schedules a retry with exponential backoff after a failed purge, for example because a member is down.</summary>
    public void Failed(TokenRange partition, long now) => _partitions.AddOrUpdate(
        partition, _ => default, (_, state) => (now + PurgeBackoff.Milliseconds(state.Failures), state.Failures + 1));
}
