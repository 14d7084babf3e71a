using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The latest exchange of a partition.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="EndedAt">When the exchange ended, by the physical clock.</param>
/// <param name="Report">Its result.</param>
/// <param name="WholeAt">When an exchange of the partition last completed; null if none has since the node started.</param>
/// <param name="ComparedWith">The owners with which an exchange has completed.</param>
internal sealed record RepairStamp(
    ReplicaId Peer, DateTimeOffset EndedAt, ExchangeReport Report, DateTimeOffset? WholeAt, ImmutableHashSet<ReplicaId> ComparedWith);

/// <summary>Each partition's latest exchange, and totals since the node started. Thread-safe.</summary>
internal sealed class RepairLog(TimeProvider time)
{
    private readonly ConcurrentDictionary<int, RepairStamp> _stamps = new();
    private volatile IReadOnlyCollection<int> _owned = [];
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private readonly Lock _gate = new();
    private volatile Ring? _ring;

    /// <summary>Exchanges that began under an older ring epoch are ignored.</summary>
    private long _countsFrom;

    /// <summary>The epoch of the ring for which the stamps are valid.</summary>
    private long _validFor;
    private volatile ExchangeReport _totals = new() { Outcome = ExchangeOutcome.Equal };
    private long _exchanges;

    /// <summary>The partitions to compare: those that this node owns together with others.</summary>
    public IReadOnlyCollection<int> Owned => _owned;

    /// <summary>
    /// Seconds since the least recently compared partition was compared, or since startup if it never was. 0 if there are no partitions to
    /// compare.
    /// </summary>
    public double OldestSeconds => _owned.Count == 0
        ? 0
        : Math.Max(0, (time.GetUtcNow() - _owned.Min(partition => Of(partition)?.WholeAt ?? _startedAt)).TotalSeconds);

    /// <summary>The sum of all exchanges.</summary>
    public ExchangeReport Totals => _totals;

    /// <summary>The number of exchanges that ended, whatever their outcome.</summary>
    public long Exchanges => Interlocked.Read(ref _exchanges);

    public RepairStamp? Of(int partition) => _stamps.GetValueOrDefault(partition);

    /// <summary>
    /// True if this node must compare a partition with more owners before its keys can become strong. Every owner must share its data with
    /// enough others that a majority holds it.
    /// </summary>
    public bool Lacks(int partition) =>
        _ring is { } ring && (Of(partition)?.ComparedWith.Count ?? 0) < Math.Max(1, (ring.OwnerIdsOf(partition).Length - 1) / 2);

    /// <summary>True once this node has compared each partition with enough owners, since its last change up to an epoch.</summary>
    public bool IsComparedSince(long ringEpoch) => Interlocked.Read(ref _validFor) >= ringEpoch && !_owned.Any(Lacks);

    /// <summary>Switches to a new ring. While keys are becoming strong, a partition that changes must be compared again.</summary>
    public void Use(Ring ring, ReplicaId self)
    {
        if (ring.Document.Partitions.Length != _ring?.Document.Partitions.Length)
        {
            Interlocked.Exchange(ref _countsFrom, ring.Epoch);
            _stamps.Clear();
        }
        else
        {
            foreach (var partition in _stamps.Keys.Where(partition => IsOutdated(ring, partition, _ring.Epoch)))
                _stamps.TryRemove(partition, out _);
        }

        _ring = ring;
        _owned =
        [
            .. Enumerable.Range(0, ring.Document.Partitions.Length)
                .Where(partition => ring.OwnerIdsOf(partition) is { Length: > 1 } owners && owners.Contains(self)),
        ];
        Interlocked.Exchange(ref _validFor, ring.Epoch);
    }

    /// <summary>Adds an exchange that has ended.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="peer">The peer.</param>
    /// <param name="report">Its result.</param>
    /// <param name="ringEpoch">The ring under which it began.</param>
    public void Add(int partition, ReplicaId peer, ExchangeReport report, long ringEpoch)
    {
        lock (_gate)
        {
            _exchanges++;
            _totals = _totals with
            {
                Differences = _totals.Differences + report.Differences,
                RecordsSent = _totals.RecordsSent + report.RecordsSent,
                RecordsReceived = _totals.RecordsReceived + report.RecordsReceived,
                BytesSent = _totals.BytesSent + report.BytesSent,
                BytesReceived = _totals.BytesReceived + report.BytesReceived,
            };
        }

        if (ringEpoch < Interlocked.Read(ref _countsFrom) || (_ring is { } ring && IsOutdated(ring, partition, ringEpoch))) return;
        var now = time.GetUtcNow();
        var isWhole = report.Outcome != ExchangeOutcome.Failed;
        _stamps.AddOrUpdate(partition, _ => Next(null), (_, before) => Next(before));

        RepairStamp Next(RepairStamp? before)
        {
            var compared = before?.ComparedWith ?? [];
            return new RepairStamp(peer, now, report, isWhole ? now : before?.WholeAt, isWhole ? compared.Add(peer) : compared);
        }
    }

    /// <summary>The ring that starts the comparisons marks all partitions as changed (<see cref="RuleChange"/>).</summary>
    private static bool IsOutdated(Ring ring, int partition, long comparedInEpoch) =>
        ring.Conflicts.HasBecoming && ring.PartitionAt(partition).ChangedInEpoch > comparedInEpoch;
}
