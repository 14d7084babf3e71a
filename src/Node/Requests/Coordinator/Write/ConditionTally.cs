using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which acknowledgments of a conditional write count toward its majority. Pure.</summary>
/// <remarks>
/// <para>An acknowledgment counts only if the owner has seen no <em>rival</em>: a write that the condition's check missed, and whose own
/// writer had not seen this one. Two writes that start from one state are rivals. Their majorities have an owner in common, which stores
/// one of them first and reports it to the other, so at most one succeeds. This needs no clock, and no state but the record.</para>
/// <para>The other one has been stored, so its outcome is unknown. <see cref="ConditionLocks"/> keep that from happening unless a
/// coordinator fails or stalls between its check and its write.</para>
/// <para>A retry that finds its own write is counted in the same way, because its first attempt may have lost.</para>
/// </remarks>
internal struct ConditionTally
{
    private Sibling? _version;

    /// <summary>The writes that the check is known to have seen; null if the coordinator's own record has a rival.</summary>
    private VersionVector? _checked;

    /// <summary>True once an acknowledgment has not counted.</summary>
    public bool HasRival { get; private set; }

    /// <summary>Starts the tally of a write that has got its dot.</summary>
    /// <param name="assigned">The coordinator's record with the write.</param>
    /// <param name="written">The write's content.</param>
    public static ConditionTally Of(DotAssigned assigned, Sibling written)
    {
        var record = assigned.Record;
        if (!assigned.IsRepeat) return new() { _version = record.Siblings.Last(written.IsSameWriteAs), _checked = record.Vector };

        // All that remains of an earlier attempt's check is the past of its version. A mark has none.
        var marks = record.SupersededCopies.Where(mark => mark.WriteId.IsSameWriteAs(written.WriteId));
        var copies = record.Siblings.Where(written.IsSameWriteAs).Concat(marks.Select(mark => written with { Dot = mark.Dot }));
        var unrivaled = copies.FirstOrDefault(copy => !ShowsRival(record, copy, copy.Past));
        return new() { _version = unrivaled, _checked = unrivaled?.Past };
    }

    /// <summary>True if an owner's acknowledgment counts.</summary>
    /// <param name="held">The owner's record if it has more than the coordinator sent; otherwise empty.</param>
    public bool Counts(ReadOnlyMemory<byte> held)
    {
        var counts = _checked is not null && (held.IsEmpty || !ShowsRival(held));
        HasRival |= !counts;
        return counts;
    }

    /// <summary>Checks a newer local record that is sent in place of the write's. The owners do not report what it contains.</summary>
    public void OnResent(ReadOnlyMemory<byte> record)
    {
        if (_checked is not null && ShowsRival(record)) _checked = null;
    }

    private readonly bool ShowsRival(ReadOnlyMemory<byte> held) =>
        UnseenVersions.TryDecode(held) is not { } record || ShowsRival(record, _version!, _checked!);

    private static bool ShowsRival(Record held, Sibling version, VersionVector seen)
    {
        foreach (var sibling in held.Siblings)
        {
            var isNext = sibling.Dot.Counter == seen.CounterOf(sibling.Dot.Actor) + 1;
            if (isNext && (sibling.IsSameWriteAs(version) || sibling.Past.Covers(version.Dot))) seen = seen.With(sibling.Dot);
        }

        // A replica checks each conditional write against all that it holds, so no two of its own dots are rivals.
        return held.Vector.Entries.Any(entry => entry.Actor != version.Dot.Actor && entry.Counter > seen.CounterOf(entry.Actor));
    }
}
