using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Bounds the stamps of the writes that an ordinary record has forgotten, so that no retry repeats one on a strong key.</summary>
/// <remarks>
/// <para>A record keeps only the timestamps of its versions, which come from the nodes' clocks. A write whose stamp is more than
/// <see cref="ToleranceMilliseconds"/> ahead of its timestamp therefore leaves a mark with that lead. No write's stamp then exceeds the
/// latest timestamp by more than the highest lead and the tolerance.</para>
/// <para>Leads are rounded up to a power of two, so a record has few marks. A mark is an entry of <see cref="Record.SupersededCopies"/>,
/// which every release stores and merges, and has a dot of its own.</para>
/// </remarks>
internal static class ClockLeads
{
    /// <summary>Smaller leads are common, and leave no mark.</summary>
    private const long ToleranceMilliseconds = 1_000;

    /// <summary>Strong keys reject stamps that are further ahead. For ordinary keys, such a number need not be a stamp at all.</summary>
    private const long MaximumMilliseconds = TimeSpan.MillisecondsPerDay;

    /// <summary>The unmarked lead, plus the skew between the node that timestamped a write and the node that replaced it.</summary>
    private static readonly ulong Margin = HybridTimestamp.Of(ToleranceMilliseconds + ClockMonitor.ToleranceMilliseconds).Value;

    /// <summary>The lead to record for a stamp, in milliseconds; 0 if it needs no mark.</summary>
    /// <param name="stamp">The number of a write ID.</param>
    /// <param name="writtenAt">The write's timestamp, as Unix time in milliseconds.</param>
    public static long LeadOf(ulong stamp, long writtenAt)
    {
        var lead = new HybridTimestamp(stamp).UnixMilliseconds - writtenAt;
        if (lead is <= ToleranceMilliseconds or > MaximumMilliseconds) return 0;
        return Math.Min((long)BitOperations.RoundUpToPowerOf2((ulong)lead), MaximumMilliseconds);
    }

    /// <summary>The highest lead that a record has recorded, in milliseconds.</summary>
    public static long HighestIn(Record? record)
    {
        var highest = 0UL;
        foreach (var mark in record?.SupersededCopies ?? [])
        {
            if (mark.IsClockLead) highest = Math.Max(highest, mark.WriteId.Number);
        }

        return (long)Math.Min(highest, MaximumMilliseconds);
    }

    /// <summary>Adds a mark, under a dot that the record's vector covers and that no version has had.</summary>
    public static Record Mark(Record record, Dot unused, long lead) =>
        new(record.Vector, record.Siblings, [.. record.SupersededCopies, new(unused, new(SupersededRetry.ClockLeadSource, (ulong)lead))]);

    /// <summary>The highest stamp that a marked write of the record can have had; 0 if there is no mark.</summary>
    public static ulong HighestStampIn(Record record)
    {
        var lead = HighestIn(record);
        return lead == 0 ? 0 : HybridTimestamp.Of(record.LatestTimestamp.UnixMilliseconds + lead, ushort.MaxValue).Value;
    }

    /// <summary>True if a retry's first attempt may have been applied while the key was ordinary, without leaving a mark.</summary>
    /// <param name="register">The key's register.</param>
    /// <param name="request">The request. Only puts, deletes and updates can be sent to an ordinary key.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public static bool MayRepeatOrdinaryWrite(Register register, ClientRequest request, long now)
    {
        if (request is not (WriteRequest { WriteId: { IsRetry: true } id } and (Put or Delete or MergeableUpdate))) return false;
        if (register.Past.IsEmpty || !RegisterWriters.HasTimestamp(id) || Knows(register, id)) return false;
        // A stamp that is this far ahead may have been beyond the maximum when it was first sent.
        var isFarAhead = new HybridTimestamp(id.Number).UnixMilliseconds - now > MaximumMilliseconds / 2;
        return isFarAhead || id.Number <= register.ForgottenUpTo + Margin;
    }

    /// <summary>True if the register can respond to a retry without applying it.</summary>
    private static bool Knows(Register register, WriteId id) => register.IsDuplicate(id, out _)
        || (register.Before is { Versions: [var only] } && (only.WriteId.IsSameWriteAs(id) || only.WriteId.IsSameWriteAs(id.StoredForm)));
}
