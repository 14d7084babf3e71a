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
/// that those events never appear, and continues (<see cref="PendingRows"/>). It cannot continue sooner, because a consumer that had stored
/// a later offset would miss them.</para>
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
        // Ends the waits that are still running if the consumer stops, or one of them fails.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var pending = new PendingRows(token => indexes.EndAsync(tag, token), events, requests, settings);
        try
        {
            await foreach (var part in indexes.ReadAsync(tag, after + 1, long.MaxValue, refresh, cancellationToken).ConfigureAwait(false))
            {
                foreach (var places in part.Entries.SelectMany(PlacedReference.AllIn).Where(IsWanted).Chunk(settings.ReadAhead))
                {
                    var rows = await ReadRowsAsync(places, cancellationToken).ConfigureAwait(false);
                    foreach (var resolved in places.Zip(rows, ResolveOneAsync).ToList()) yield return await resolved.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            stop.Cancel();
        }

        bool IsWanted(PlacedReference place) => place.End > after && !place.IsVoid;

        async Task<ResolvedReference> ResolveOneAsync(PlacedReference place, Row row)
        {
            var entry = row.IsKnown || place.Reference.BackfillRow > 0
                ? row.Entry
                : await pending.AwaitAsync(place.Reference, place.First, stop.Token).ConfigureAwait(false);
            return new ResolvedReference(place.Reference, place.First, entry, row.Head.DeletedTo);
        }
    }

    /// <summary>Reads the referenced rows and their logs' head rows in one batch.</summary>
    private async Task<IReadOnlyList<Row>> ReadRowsAsync(PlacedReference[] places, CancellationToken cancellationToken)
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

    /// <summary>The target of a reference.</summary>
    /// <param name="Head">The head of the log.</param>
    /// <param name="Entry">The row's content.</param>
    /// <param name="IsKnown">True if the content is final.</param>
    private readonly record struct Row(JournalHead Head, Entry? Entry, bool IsKnown);
}
