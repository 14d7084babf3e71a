using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides when to tell each member which partitions this node holds hints for.</summary>
/// <remarks>
/// <para>A member that knows it is missing writes reads before it coordinates a write (<see cref="CatchUp"/>). Reports therefore go to
/// every member with an open lane, including suspected ones: a member stays suspected for a while after it returns, and hints accumulate
/// for it until then.</para>
/// <para>To avoid resending it, a report is assumed delivered unless it is known to have failed. Holds one entry per member. Not
/// thread-safe.</para>
/// </remarks>
internal sealed class HintReports(HintIndex hints)
{
    /// <summary>The last report sent to each member, and the hint index version that it reflects.</summary>
    private readonly Dictionary<ReplicaId, (long Version, HintReport Report)> _sent = [];

    /// <summary>The reports to send now. From here on, they are assumed delivered.</summary>
    /// <param name="ring">The ring with the members.</param>
    /// <param name="self">This node.</param>
    /// <param name="isOpen">Whether the lane to a member is open.</param>
    public IReadOnlyList<(ReplicaId Member, HintReport Report)> Due(Ring ring, ReplicaId self, Func<ReplicaId, bool> isOpen)
    {
        var version = hints.Version;
        var partitions = ring.Document.Partitions.Length;
        List<(ReplicaId, HintReport)> due = [];
        foreach (var member in ring.Members)
        {
            var replica = member.ReplicaId;
            var isKnown = _sent.TryGetValue(replica, out var last);
            if (replica == self || !isOpen(replica) || (isKnown && last.Version == version && last.Report.PartitionCount == partitions))
                continue;
            var report = CatchUp.ReportOf(hints.PartitionsOf(replica, partitions, isWithheldCounted: false), partitions);
            var isSame = isKnown && last.Report.PartitionCount == partitions
                && last.Report.Partitions.Span.SequenceEqual(report.Partitions.Span);
            if (!isSame) due.Add((replica, report));
            _sent[replica] = (version, isSame ? last.Report : report);
        }

        return due;
    }

    /// <summary>The lane to a member was opened: the member needs a new report.</summary>
    public void Opened(ReplicaId member) => _sent.Remove(member);

    /// <summary>A member has not received a report. It is sent again, unless a later one has replaced it.</summary>
    public void NotTaken(ReplicaId member, HintReport report)
    {
        if (_sent.TryGetValue(member, out var last) && ReferenceEquals(last.Report, report)) _sent.Remove(member);
    }
}
