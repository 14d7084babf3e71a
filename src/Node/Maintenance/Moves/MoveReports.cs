using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the members' partition move reports and derives the next step from them. Not thread-safe.</summary>
internal sealed class MoveReports : IMoveProgress
{
    private const int EntryBytes = sizeof(int) + sizeof(long);

    private readonly Dictionary<ulong, (MoveReport Report, HashSet<(int Partition, long Epoch)> Pulled, long At)> _reports = [];

    /// <summary>The latest epoch in which each member has reported that it holds only its own records.</summary>
    private readonly Dictionary<ulong, long> _cleanEpochs = [];

    /// <summary>A ring for which no step is possible. It is not evaluated again until a new report arrives.</summary>
    private RingDocument? _idleRing;

    private RingDocument? _latestRing;
    private long _rulesSince;

    /// <summary>The latest report of each member.</summary>
    public IEnumerable<MoveReport> Latest => _reports.Values.Select(known => known.Report);

    /// <summary>Encodes the list of partitions that a member has received, for its report.</summary>
    public static byte[] Encode(IEnumerable<(int Partition, long Epoch)> pulled)
    {
        var entries = pulled.ToList();
        var bytes = new byte[entries.Count * EntryBytes];
        for (var index = 0; index < entries.Count; index++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(index * EntryBytes), entries[index].Partition);
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(index * EntryBytes + sizeof(int)), entries[index].Epoch);
        }

        return bytes;
    }

    /// <summary>Forgets the reports of members that are no longer present.</summary>
    public void Use(RingDocument ring)
    {
        Observe(ring);
        var present = ring.Members.Where(member => member.IsPresent).Select(member => member.ReplicaId.Value).ToHashSet();
        foreach (var gone in _reports.Keys.Where(replica => !present.Contains(replica)).ToList())
        {
            _reports.Remove(gone);
            _cleanEpochs.Remove(gone);
        }
    }

    /// <summary>Records a report. Members report only completed work, which is never undone, so a late report is harmless.</summary>
    public void Take(MoveReport report, long now)
    {
        if (_reports.TryGetValue(report.Replica, out var known) && known.Report.PersistedEpoch == report.PersistedEpoch
            && known.Report.HoldsOnlyItsOwn == report.HoldsOnlyItsOwn && known.Report.Pulled.AsSpan().SequenceEqual(report.Pulled))
        {
            _reports[report.Replica] = (report, known.Pulled, now);
            return;
        }

        _idleRing = null;
        if (report.HoldsOnlyItsOwn) _cleanEpochs[report.Replica] = report.PersistedEpoch;
        var pulled = new HashSet<(int, long)>();
        for (var at = 0; at + EntryBytes <= report.Pulled.Length; at += EntryBytes)
        {
            pulled.Add((
                BinaryPrimitives.ReadInt32LittleEndian(report.Pulled.AsSpan(at)),
                BinaryPrimitives.ReadInt64LittleEndian(report.Pulled.AsSpan(at + sizeof(int)))));
        }

        _reports[report.Replica] = (report, pulled, now);
    }

    /// <summary>The ring after all steps that are possible now; null if there are none.</summary>
    public RingDocument? Next(RingDocument ring)
    {
        if (ReferenceEquals(ring, _idleRing)) return null;
        Observe(ring);
        var next = RingMoves.Next(ring, this);
        if (next is null) _idleRing = ring;
        return next;
    }

    /// <inheritdoc/>
    public long PersistedBy(ReplicaId member) => _reports.TryGetValue(member.Value, out var known) ? known.Report.PersistedEpoch : 0;

    /// <inheritdoc/>
    public bool HasPulled(ReplicaId member, int partition, long epoch) =>
        _reports.TryGetValue(member.Value, out var known) && known.Pulled.Contains((partition, epoch));

    /// <inheritdoc/>
    public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) =>
        _reports.TryGetValue(member.Value, out var known) && known.Report.HoldsOnlyItsOwn && known.Report.PersistedEpoch >= epoch;

    /// <inheritdoc/>
    public bool HasHeldOnlyItsOwn(ReplicaId member, long epoch) => _cleanEpochs.GetValueOrDefault(member.Value) >= epoch;

    /// <inheritdoc/>
    public long RulesSince(RingDocument ring) => ring.Epoch == _latestRing?.Epoch ? _rulesSince : ring.Epoch;

    private void Observe(RingDocument ring)
    {
        if (ring.Epoch == _latestRing?.Epoch) return;
        if (_latestRing is null || !RuleChange.KeepsReports(_latestRing, ring)) _rulesSince = ring.Epoch;
        _latestRing = ring;
    }
}
