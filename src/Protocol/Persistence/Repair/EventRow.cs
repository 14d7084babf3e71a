namespace AkkaKv.Protocol;

/// <summary>The offsets of a row's events in one tag's index.</summary>
internal readonly record struct TaggedEvents(string Tag, long First, int Count);

/// <summary>What a repair needs to know about a row of an actor's log, without its events.</summary>
/// <param name="Number">The row's number.</param>
/// <param name="Last">The sequence number of its last event.</param>
/// <param name="Origin">Where its value came from.</param>
internal sealed record EventRow(long Number, long Last, KeyOrigin Origin)
{
    public ulong Generation { get; init; }

    public int Events { get; init; }

    /// <summary>The offset of its first event in the index of all events, or 0.</summary>
    public long AllOffset { get; init; }

    public TaggedEvents[] Tags { get; init; } = [];

    public static EventRow Of(ScannedRow row) => new(row.Number, row.Entry.Last, row.Origin)
    {
        Generation = row.State.Promised.Generation,
        Events = row.Entry.Events.Count,
        AllOffset = row.Entry.AllOffset,
        Tags =
        [
            .. row.Entry.Offsets.Select(offset =>
                new TaggedEvents(offset.Tag, offset.First, row.Entry.Events.Count(one => one.Tags.Contains(offset.Tag)))),
        ],
    };
}
