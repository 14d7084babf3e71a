using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a purge must establish before it removes a record, in addition to what the partition's stray marks require.</summary>
/// <param name="Writers">The nodes other than the owners that have assigned dots. They may hold versions that nobody has marked.</param>
/// <param name="Reports">The reports that rule out versions which the record's vector does not cover.</param>
internal sealed record PurgeNeeds(ImmutableArray<ReplicaId> Writers, ReportsNeeded? Reports)
{
    /// <summary>Returns null for a record that needs nothing more.</summary>
    public static PurgeNeeds? Of(Record record, ReadOnlyMemory<byte> key, PurgeTopology topology)
    {
        ImmutableArray<ReplicaId> writers =
            [.. record.Vector.Entries.Select(entry => entry.Actor.Replica).Where(topology.IsOutsider).Distinct()];
        var reports = ReportsNeeded.Of(record, topology.IsLastWriteWins(key));
        return writers.IsEmpty && reports is null ? null : new PurgeNeeds(writers, reports);
    }
}

/// <summary>The reports of a <see cref="HoldingsSurvey"/> that a record needs because it hides versions that it has never seen.</summary>
/// <remarks>
/// <para>A fallback coordinator that was cut off can hold a version of which no owner knows. A retry mark hides such a version if it is an
/// attempt of the same write. A horizon or a last-write-wins timestamp hides it if it is older. The member must have reported since.</para>
/// <para>A horizon only has to hide acknowledged writes. Those are known to at least two nodes, so one report may be missing.</para>
/// </remarks>
/// <param name="After">The members must have been asked after this Unix time in milliseconds.</param>
/// <param name="AllowsOneAbsent">True if the reports of all members but one are enough.</param>
internal readonly record struct ReportsNeeded(long After, bool AllowsOneAbsent)
{
    /// <summary>Returns null if the record hides only the versions that its vector covers.</summary>
    public static ReportsNeeded? Of(Record record, bool isLastWriteWins)
    {
        var writtenAt = record.LatestTimestamp.UnixMilliseconds;
        if (HidesAttemptOfValue(record)) return new ReportsNeeded(writtenAt + MarkRetention.Milliseconds, AllowsOneAbsent: false);
        if (!isLastWriteWins && !record.SupersededCopies.Any(copy => copy.IsDeleteHorizon)) return null;
        return new ReportsNeeded(writtenAt + ClockMonitor.ToleranceMilliseconds, AllowsOneAbsent: !isLastWriteWins);
    }

    /// <summary>Another attempt of a delete cannot bring a value back.</summary>
    private static bool HidesAttemptOfValue(Record record) =>
        record.Siblings.Any(sibling => sibling.WriteId.IsRetry && !sibling.IsTombstone)
        || record.SupersededCopies.Any(copy => copy.IsRetryMark
            && !record.Siblings.Any(sibling => sibling.IsTombstone && sibling.WriteId.IsSameWriteAs(copy.WriteId)));
}
