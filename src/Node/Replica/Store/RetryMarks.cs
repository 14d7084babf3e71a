using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a replica does with an attempt of a write that has already taken effect.</summary>
internal enum RepeatAction
{
    /// <summary>Changes nothing.</summary>
    Ignore,

    /// <summary>Keeps the first attempt's version, and adds a mark for it.</summary>
    Mark,

    /// <summary>Replaces the write's copies with one that has a new dot and is a mark.</summary>
    Rewrite,
}

/// <summary>Keeps a late attempt of a write from replacing versions that were written after another attempt was acknowledged.</summary>
/// <remarks>
/// <para>A <em>mark</em> is a record's evidence that a write has had several attempts: a version that a retry wrote, or an entry of
/// <see cref="Record.SupersededCopies"/>. Merging never loses a mark. Three rules use them, and none depends on clocks:</para>
/// <list type="number">
/// <item>A retry is acknowledged only with a record that has a mark for its write.</item>
/// <item>An attempt that finds a mark from another attempt of its write changes nothing.</item>
/// <item>A version is acknowledged only if the record in which it got its dot had all marks that its quorum holds. A retry reads them
/// first. A first attempt learns of missing ones from the acknowledgments, and then takes a second dot.</item>
/// </list>
/// <para>If two writes have intersecting quorums, every record with the later one therefore has the mark of the earlier one, and a late
/// attempt that finds the later version also finds the mark. A purge removes a mark only after attempts can no longer arrive.</para>
/// </remarks>
internal static class RetryMarks
{
    /// <summary>Decides what an attempt does with a record that shows that its write has already taken effect.</summary>
    public static RepeatAction ActionFor(Record stored, Sibling written, AssignDotRequest request)
    {
        var previousDot = request.Observed.PreviousDot;
        var ownMark = stored.Siblings.Any(sibling => sibling.Dot == previousDot && sibling.WriteId.IsRetry) ? previousDot : default;
        if (MarksOf(stored).Any(mark => mark.WriteId.IsSameWriteAs(written.WriteId) && mark.Dot != ownMark)) return RepeatAction.Ignore;

        // A late attempt may already have replaced the previous dot, so this applies even if the write is no longer a sibling.
        if (request.Observed.MissedMarks) return RepeatAction.Rewrite;

        // A write that has superseded this one must survive.
        var copies = stored.Siblings.Count(written.IsSameWriteAs);
        if (copies == 0) return RepeatAction.Ignore;
        if (request.SupersedesAcknowledgedWrites && copies < stored.Siblings.Length) return RepeatAction.Rewrite;
        if (previousDot != default || !written.WriteId.IsRetry) return RepeatAction.Ignore;

        // The first attempt may have been written without the marks of other writes, unless it had a condition and so read them.
        return !request.IsConditional && MarksOf(stored).Any() ? RepeatAction.Rewrite : RepeatAction.Mark;
    }

    /// <summary>Adds a mark for the first attempt of a write, which is one of the siblings.</summary>
    public static Record Mark(Record stored, Sibling written) =>
        Mark(stored, stored.Siblings.First(written.IsSameWriteAs).Dot, written.WriteId);

    /// <summary>Adds a mark for an attempt that the record has seen.</summary>
    public static Record Mark(Record stored, Dot dot, WriteId id) =>
        new(stored.Vector, stored.Siblings, [.. stored.SupersededCopies, new(dot, id.AsFirst())]);

    /// <summary>True if <paramref name="held"/> has a mark that <paramref name="written"/> lacks.</summary>
    public static bool AnyMissing(Record written, Record held)
    {
        if (held is { SupersededCopies.IsEmpty: true, Siblings: [{ WriteId.IsRetry: false }] }) return false;
        var retries = RetriesIn(written).ToList();
        var otherCopies = SortedCopies.Except(held.SupersededCopies, written.SupersededCopies).Where(copy => !copy.IsDeleteHorizon);
        var otherRetries = RetriesIn(held).Where(retry => !written.SupersededCopies.Contains(retry));
        return otherCopies.Concat(otherRetries).Any(mark => !retries.Contains(mark));
    }

    public static bool Any(Record record) => MarksOf(record).Any(mark => mark.IsRetryMark);

    private static IEnumerable<SupersededRetry> MarksOf(Record record) =>
        RetriesIn(record).Concat(record.SupersededCopies.Where(copy => !copy.IsDeleteHorizon));

    private static IEnumerable<SupersededRetry> RetriesIn(Record record) => record.Siblings.Where(sibling => sibling.WriteId.IsRetry)
        .Select(sibling => new SupersededRetry(sibling.Dot, sibling.WriteId.AsFirst()));
}
