using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>The rows of an actor whose offsets belong to other events in an index.</summary>
/// <remarks>All later rows are affected too, to keep the order.</remarks>
/// <param name="Id">The actor.</param>
/// <param name="Tags">The first such row for each tag.</param>
/// <param name="AllEvents">The first such row for the index of all events; null if there is none.</param>
internal sealed record MisplacedRows(string Id, IReadOnlyDictionary<string, long> Tags, long? AllEvents)
{
    public bool IsEmpty => Tags.Count == 0 && AllEvents is null;
}

/// <summary>Compares the offsets that an actor's rows carry with the indexes, and gives new ones to those that have none there.</summary>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="scope">The repair.</param>
/// <param name="indexOf">Returns an index by its kind and ID.</param>
/// <param name="newWriter">Returns a new random ID.</param>
internal sealed class ActorOffsets(
    PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, Func<string, string, IndexMap> indexOf,
    Func<Guid> newWriter)
{
    private readonly LogRows _rows = new(EventLog.Kind, requests, settings);
    private readonly TagIndex _tags = new(requests, settings, newWriter);

    private IndexMap AllEvents => indexOf(AllEventsIndex.Kind, AllEventsIndex.Id);

    /// <summary>Places the actor's rows in the indexes, and cuts its backfill log before the first range that has no place.</summary>
    /// <returns>The rows that need new offsets, and the end of the backfill log.</returns>
    public async Task<(MisplacedRows Rows, long BackfilledTo)> CheckAsync(
        ListedActor actor, ActorCut cut, bool isReplaced, CancellationToken cancellationToken)
    {
        var rows = cut.Rows.Where(row => row.Last > cut.Head.DeletedTo).ToList();
        var misplaced = rows.Find(row => row.AllOffset > 0 && !IsPlaced(AllEvents, actor.Id, row, row.AllOffset, row.Events))?.Number;
        var limit = misplaced is { } row ? row - 1 : cut.End;
        var backfilledTo = await CutBackfillsAsync(actor, rows, limit, isReplaced, cancellationToken).ConfigureAwait(false);

        // Only the rows after the last one with an offset are backfilled, so a row that waits for that must not precede such a row.
        var waiting = rows.Find(row => row.AllOffset == 0 && row.Last > backfilledTo)?.Number;
        var outOfOrder = rows.Find(row => row.AllOffset > 0 && row.Number > waiting)?.Number;
        var first = new[] { misplaced, outOfOrder }.Min();
        return (new MisplacedRows(actor.Id, MisplacedTags(actor.Id, rows), first), backfilledTo);
    }

    /// <summary>Appends new references to the tags' indexes. The index of all events gets them from the next backfill.</summary>
    public async Task ReindexAsync(MisplacedRows misplaced, CancellationToken cancellationToken)
    {
        var first = misplaced.Tags.Values.Append(misplaced.AllEvents ?? long.MaxValue).Min();
        await foreach (var (number, state) in _rows.FromAsync(misplaced.Id, first).ConfigureAwait(false))
        {
            var operation = requests.Begin(cancellationToken);
            var row = state.Accepted! with { Promised = state.Promised };
            var entry = row.Entry!;
            var offsets = entry.Offsets.Where(offset => misplaced.Tags.GetValueOrDefault(offset.Tag, long.MaxValue) <= number).ToList();
            var losesAllOffset = entry.AllOffset > 0 && misplaced.AllEvents <= number;
            if (offsets.Count == 0 && !losesAllOffset) continue;

            if (losesAllOffset) entry.AllOffset = 0;
            foreach (var offset in offsets)
            {
                var events = entry.Events.Count(one => one.Tags.Contains(offset.Tag));
                var reference = ReferenceTo(misplaced.Id, number, events, state.Promised.Generation);
                offset.First = await _tags.AddAsync(offset.Tag, reference, operation).ConfigureAwait(false);
            }

            await RowRewrite.PutAsync(requests, _rows.KeyOf(misplaced.Id, number), row, state.Context, operation).ConfigureAwait(false);
        }
    }

    private static Reference ReferenceTo(string id, long row, int events, ulong generation) =>
        new() { PersistenceId = id, Row = row, Events = events, Generation = generation };

    private static bool IsPlaced(IndexMap index, string id, EventRow row, long offset, int events) =>
        index.TryPlace(new PlacedReference(ReferenceTo(id, row.Number, events, row.Generation), offset), row.Origin);

    private Dictionary<string, long> MisplacedTags(string id, List<EventRow> rows)
    {
        var misplaced = new Dictionary<string, long>(StringComparer.Ordinal);
        var previous = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var row in rows)
        {
            foreach (var (tag, offset, events) in row.Tags.Where(tagged => !misplaced.ContainsKey(tagged.Tag)))
            {
                // An interrupted repair leaves new offsets before old ones.
                var isInOrder = offset > previous.GetValueOrDefault(tag);
                if (!isInOrder || !IsPlaced(indexOf(TagIndex.Kind, tag), id, row, offset, events)) misplaced[tag] = row.Number;
                previous[tag] = offset;
            }
        }

        return misplaced;
    }

    private async Task<long> CutBackfillsAsync(
        ListedActor actor, List<EventRow> rows, long limit, bool isReplaced, CancellationToken cancellationToken)
    {
        var scan = new LogScan(actor.Backfills, requests, settings, scope, isReplaced && scope.Replaces(actor.Backfills));
        await scan.ReadHeadAsync(cancellationToken).ConfigureAwait(false);
        var end = 0L;
        var dropped = new List<long>();
        var waiting = new Queue<EventRow>(rows.Where(row => row.AllOffset == 0));
        await foreach (var row in scan.ReadRowsAsync(cancellationToken).ConfigureAwait(false))
        {
            while (waiting.TryPeek(out var covered) && covered.Last <= end) waiting.Dequeue();
            var firstWaiting = waiting.TryPeek(out var next) ? next.Last : long.MaxValue;
            if (row.Number == end + 1 && IsValid(actor.Id, row, firstWaiting, limit)) end = row.Entry.Last;
            else dropped.Add(row.Number);
        }

        if (scope.IsDryRun) return end;
        await scan.WriteHeadAsync(scan.Head with { Highest = Math.Min(scan.Head.Highest, end) }, cancellationToken).ConfigureAwait(false);
        var claims = scan.Claimed.Where(number => number != end + 1);
        await scan.RemoveAsync([.. dropped, .. claims, .. scan.Surplus], cancellationToken).ConfigureAwait(false);
        return end;
    }

    /// <param name="id">The actor.</param>
    /// <param name="range">A row of its backfill log.</param>
    /// <param name="firstWaiting">The end of the first row of events that this range or a later one must cover.</param>
    /// <param name="limit">The last event that a range may cover.</param>
    private bool IsValid(string id, ScannedRow range, long firstWaiting, long limit)
    {
        var offset = range.Entry.AllOffset;
        if (AllEvents.BackfillAt(offset) is not { } reference) return AllEvents.MayBeNew(offset, range.Origin);
        var isSameRange = reference.PersistenceId == id && reference.BackfillRow == range.Number
            && reference.Row + reference.Events - 1 == range.Entry.Last;
        // A backfill skips deleted events, whose deletion the restore may have undone.
        return isSameRange && reference.Row <= firstWaiting && range.Entry.Last <= limit;
    }
}
