using System.Runtime.CompilerServices;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>An event returned by a query.</summary>
/// <param name="PersistenceId">The persistent actor.</param>
/// <param name="Event">The event.</param>
/// <param name="Offset">Its offset in the tag's index, or its sequence number.</param>
internal readonly record struct FoundEvent(string PersistenceId, Event Event, long Offset);

/// <summary>A reference in an index, and the journal row that it points to.</summary>
/// <param name="Reference">The reference.</param>
/// <param name="First">The offset of its first event.</param>
/// <param name="Entry">The row's final content; null if it was abandoned or removed. Not meaningful for a backfill reference.</param>
/// <param name="DeletedTo">The actor's events up to this one are deleted.</param>
internal readonly record struct ResolvedReference(Reference Reference, long First, Entry? Entry, long DeletedTo);

/// <summary>Reads the events of a tag in the order of their offsets.</summary>
/// <remarks>
/// <para><see cref="TagIndex"/> appends a reference before its events are written, so a reader may find a reference without events. Either
/// the writer is about to write them, or it has failed. The reader waits for the persist timeout, then abandons the row, which guarantees
/// that those events never appear, and continues. It cannot continue sooner, because a consumer that had stored a later offset would miss
/// them.</para>
/// <para>A reference is valid only if the journal row carries its offset. A second attempt to write the events gets new offsets, so no
/// event has two.</para>
/// </remarks>
internal sealed class TagReader(LogReader indexes, LogReader events, PersistenceRequests requests, PersistenceSettings settings)
{
    /// <summary>The events with a tag that come after an offset.</summary>
    /// <param name="tag">The tag.</param>
    /// <param name="after">The offset of the last event to skip.</param>
    /// <param name="refresh">How often to poll for new events; null to stop at the current end of the index.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<FoundEvent> ReadAsync(
        string tag, long after, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var (reference, first, entry, deletedTo) in ResolveAsync(tag, after, refresh, cancellationToken)
            .ConfigureAwait(false))
        {
            if (entry?.Offsets.FirstOrDefault(offset => offset.Tag == tag)?.First != first) continue;
            var offset = first;
            foreach (var one in entry.Events.Where(one => one.Tags.Contains(tag)))
            {
                if (offset > after && one.SequenceNr > deletedTo) yield return new FoundEvent(reference.PersistenceId, one, offset);
                offset++;
            }
        }
    }

    /// <summary>The references of an index that end after an offset, each as soon as its row is decided.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<ResolvedReference> ResolveAsync(
        string tag, long after, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var parts = indexes.ReadAsync(tag, after + 1, long.MaxValue, refresh, cancellationToken);
        await foreach (var part in parts.ConfigureAwait(false))
        {
            foreach (var places in part.Entries.SelectMany(PlacesOf).Where(place => place.End > after).Chunk(settings.ReadAhead))
            {
                foreach (var (place, row) in places.Zip(await ReadRowsAsync(places, cancellationToken).ConfigureAwait(false)))
                {
                    var entry = row.IsKnown || place.Reference.BackfillRow > 0
                        ? row.Entry
                        : await AwaitAsync(place.Reference, cancellationToken).ConfigureAwait(false);
                    yield return new ResolvedReference(place.Reference, place.First, entry, row.Head.DeletedTo);
                }
            }
        }
    }

    private static IEnumerable<Place> PlacesOf(Entry entry)
    {
        var next = entry.Last + 1 - entry.References.Sum(reference => (long)reference.Events);
        foreach (var reference in entry.References)
        {
            yield return new Place(reference, next);
            next += reference.Events;
        }
    }

    /// <summary>Reads the referenced rows and their logs' head rows in one batch.</summary>
    private async Task<IReadOnlyList<Row>> ReadRowsAsync(IReadOnlyList<Place> places, CancellationToken cancellationToken)
    {
        List<byte[]> keys = [.. places.Select(place => events.Rows.KeyOf(place.Reference.PersistenceId, place.Reference.Row))];
        var heads = places.Select(place => events.Rows.HeadKeyOf(place.Reference.PersistenceId));
        var replies = await requests.GetAsync([.. keys, .. heads], requests.Begin(cancellationToken)).ConfigureAwait(false);
        var rows = new Row[keys.Count];
        var held = new List<(int Place, RowState State)>();
        for (var place = 0; place < rows.Length; place++)
        {
            var (state, head) = (RowState.Of(replies[place]), LogRows.HeadOf(replies[keys.Count + place]));
            var entry = state.Accepted?.Entry;
            rows[place] = new Row(head, entry, head.PurgedTo >= places[place].Reference.Row || entry?.Last <= head.Highest);
            if (!rows[place].IsKnown && entry is not null && state.IsAgreed && requests.HasEqualQuorums) held.Add((place, state));
        }

        // An entry on which the replicas agree is final unless another writer has claimed the row. A second read checks for that, as in
        // RowRegister.ConfirmAsync.
        if (held.Count == 0) return rows;
        var again = await requests.GetAsync([.. held.Select(one => keys[one.Place])], requests.Begin(cancellationToken))
            .ConfigureAwait(false);
        foreach (var ((place, state), reply) in held.Zip(again))
        {
            var isFinal = state.Accepted!.Accepted == state.Promised && RowState.Of(reply).Promised == state.Promised;
            rows[place] = rows[place] with { IsKnown = isFinal };
        }

        return rows;
    }

    /// <summary>Waits until a row is decided. Returns its entry, or null if the referenced events were abandoned or deleted.</summary>
    private async Task<Entry?> AwaitAsync(Reference reference, CancellationToken cancellationToken)
    {
        var (id, row) = (reference.PersistenceId, reference.Row);
        var (begun, promised) = (requests.Begin(cancellationToken), LogClaim.None);
        for (var attempt = 0; ; attempt++)
        {
            var state = await events.ReadRowAsync(id, row, cancellationToken).ConfigureAwait(false);
            var decided = await events.DecidedAsync(id, row, state, cancellationToken).ConfigureAwait(false);
            // A row that was abandoned before the reference was created may still receive its events.
            if (decided?.Entry is not null || decided?.Accepted.Generation > reference.Generation) return decided.Entry;
            if ((await events.Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false)).PurgedTo >= row) return null;
            // A new claim means a new writer, so restart the timeout.
            if (state.Promised != promised) (begun, promised) = (requests.Begin(cancellationToken), state.Promised);
            if (requests.IsOver(begun))
                return (await events.SettleAsync(id, row, state, reference.Generation, cancellationToken).ConfigureAwait(false)).Entry;
            await requests.PauseAsync(attempt, begun).ConfigureAwait(false);
        }
    }

    /// <summary>The target of a reference.</summary>
    /// <param name="Head">The head of the log.</param>
    /// <param name="Entry">The row's content.</param>
    /// <param name="IsKnown">True if the content is final.</param>
    private readonly record struct Row(JournalHead Head, Entry? Entry, bool IsKnown);

    /// <summary>A reference, and the offset of its first event.</summary>
    private sealed record Place(Reference Reference, long First)
    {
        /// <summary>The offset of its last event.</summary>
        public long End => First + Reference.Events - 1;
    }
}
