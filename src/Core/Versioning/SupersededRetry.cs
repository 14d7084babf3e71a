namespace AkkaKv.Protocol;

/// <summary>A superseded version that was written by a retry. It supersedes all other copies of the same write.</summary>
/// <param name="Dot">The dot of that version.</param>
/// <param name="WriteId">Its write ID, without the retry flag.</param>
internal readonly record struct SupersededRetry(Dot Dot, WriteId WriteId)
{
    /// <summary>The source that no client uses, and that identifies a <see cref="IsClockLead">clock lead</see>.</summary>
    internal static Guid ClockLeadSource { get; } = new("6c656164-0000-0000-0000-000000000000");

    /// <summary>
    /// True if this entry is not a write, but records that the stamp of one was ahead of its timestamp. The ID's number is an upper bound
    /// of that lead, in milliseconds.
    /// </summary>
    internal bool IsClockLead => WriteId.Source == ClockLeadSource;

    /// <summary>True if this entry is not a write, but the horizon of a delete (<see cref="DeleteHorizons"/>).</summary>
    internal bool IsDeleteHorizon => DeleteHorizons.IsHorizon(this);

    /// <summary>True if this entry stands for an attempt of a write.</summary>
    internal bool IsRetryMark => !IsClockLead && !IsDeleteHorizon;
}
