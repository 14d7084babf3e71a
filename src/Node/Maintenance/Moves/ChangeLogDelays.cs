using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Delays a member's join or departure for the sake of its <see cref="ChangeLog"/>. Pure.</summary>
internal static class ChangeLogDelays
{
    /// <summary>Returns the report without the progress that must wait for the log.</summary>
    /// <param name="report">The member's progress.</param>
    /// <param name="stage">How far it has left the ring; null if it has no ring.</param>
    /// <param name="delaysJoin">See <see cref="ChangeLog.DelaysJoin"/>.</param>
    /// <param name="hasHandedOver">True if another member has its log.</param>
    public static MoveReport Apply(MoveReport report, LeaveStage? stage, bool delaysJoin, bool hasHandedOver)
    {
        if (delaysJoin) report = report with { Pulled = [] };
        return stage >= LeaveStage.ServesNoReads && !hasHandedOver ? report with { HoldsOnlyItsOwn = false } : report;
    }
}
