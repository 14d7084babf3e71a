using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A member's watermarks in a <see cref="LagMonitor"/>, whose lock guards them. All times are monotonic milliseconds.</summary>
/// <param name="member">The member.</param>
/// <param name="knownSince">When this process first knew of the member. Until it reports, all watermarks are this time.</param>
internal sealed class LagSource(RingMember member, long knownSince)
{
    /// <summary>A year. It keeps the report of a member with a broken clock from overflowing.</summary>
    private const long LongestAgeMilliseconds = 365L * 24 * 60 * 60 * 1_000;

    private ImmutableArray<MemberLoss> _takenOver = [];

    /// <summary>Reports from an earlier ring are ignored, because they omit the hints of a member that has been removed since.</summary>
    private long _requiredEpoch;
    private ulong _startAfterCrash;

    public ReplicaId Id => member.ReplicaId;

    public string Name => member.Name;

    public string DataCenter => member.DataCenter;

    /// <summary>This data center has the member's earlier writes, except those that only unreachable members hold.</summary>
    public long DeliveredThrough { get; private set; } = knownSince;

    /// <summary>Like <see cref="DeliveredThrough"/>, without the exception.</summary>
    public long CompleteThrough { get; private set; } = knownSince;

    /// <summary>The member's data center has received the earlier writes of this one.</summary>
    public long ReceivedThrough { get; private set; } = knownSince;

    public bool MayHoldHints { get; private set; } = true;

    public bool HasReported { get; private set; }

    /// <summary>A crash whose range hints may still be pending. The watermarks stand still meanwhile.</summary>
    public MemberLoss? UnsettledCrash { get; private set; }

    public long QueriedAt { get; private set; } = long.MinValue;

    public bool IsQueryPending { get; private set; }

    /// <summary>True if the member's latest report includes the hints that a loss may have cost.</summary>
    public bool HasTakenOver(MemberLoss loss) => _takenOver.Contains(loss);

    public void BeginQuery(long now)
    {
        Invariant.Assert(!IsQueryPending);
        IsQueryPending = true;
        QueriedAt = now;
    }

    public void EndQuery(BacklogReport? report)
    {
        Invariant.Assert(IsQueryPending);
        IsQueryPending = false;
        if (report is null || (report.RingEpoch != 0 && report.RingEpoch < _requiredEpoch)) return;
        if (report.StartAfterCrash != _startAfterCrash)
            UnsettledCrash = report.StartAfterCrash == 0 ? null : new MemberLoss(Id, report.StartAfterCrash);
        _startAfterCrash = report.StartAfterCrash;
        var watermark = QueriedAt - Math.Min(report.AgeMilliseconds, LongestAgeMilliseconds);
        DeliveredThrough = UnsettledCrash is null ? watermark : Math.Min(watermark, DeliveredThrough);
        CompleteThrough = UnsettledCrash is null ? watermark : Math.Min(watermark, CompleteThrough);
        ReceivedThrough = QueriedAt - Math.Min(report.LagMilliseconds, LongestAgeMilliseconds);
        MayHoldHints = report.HasHints;
        HasReported = true;
        _takenOver = report.TakenOver;
    }

    public void SettleCrash() => UnsettledCrash = null;

    /// <summary>Discards the latest report, and waits for one from a ring of at least this epoch.</summary>
    public void RequireEpoch(long epoch)
    {
        _requiredEpoch = epoch;
        MayHoldHints = true;
    }

    /// <summary>Assumes the lag of a removed member until the next report, which includes that member's hints.</summary>
    public void InheritLagOf(LagSource removed)
    {
        DeliveredThrough = Math.Min(DeliveredThrough, removed.DeliveredThrough);
        CompleteThrough = Math.Min(CompleteThrough, removed.CompleteThrough);
    }

    /// <summary>Advances the watermarks of a member that is down to those of the members that have taken over its hints.</summary>
    /// <param name="watermark">The oldest of their watermarks.</param>
    /// <param name="isComplete">True if they hold every write that the member has coordinated.</param>
    public void AdvanceTo(long watermark, bool isComplete)
    {
        DeliveredThrough = Math.Max(DeliveredThrough, watermark);
        if (!isComplete) return;
        CompleteThrough = Math.Max(CompleteThrough, watermark);
        HasReported = true;
    }
}
