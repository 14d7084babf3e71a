using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>The keys and rows of one kind of log: the events of each persistent actor, or the index of each tag.</summary>
/// <remarks>
/// <code>
/// {prefix}{kind}/{id}/{n}     a row: entries from number n on. The next row has the number of its last entry plus one.
/// {prefix}{kind}/{id}/head    the known end of the log, and how much is deleted and removed
/// </code>
/// <para>A writer adds a row only once the one before it is decided (<see cref="RowRegister"/>). So only the last row of a log can be
/// undecided.</para>
/// </remarks>
internal sealed class LogRows(string kind, PersistenceRequests requests, PersistenceSettings settings)
{
    private const string Head = "head";

    /// <summary>How many sequence numbers the first search for an entry's row covers. Most rows begin with the entry itself.</summary>
    private const int NearestRows = 16;

    /// <summary>How many times a head row update is retried after a conflict with another writer.</summary>
    private const int HeadRetryLimit = 16;

    /// <summary>The key of a row.</summary>
    public byte[] KeyOf(string id, long row) => requests.Key(kind, id, row.ToString(CultureInfo.InvariantCulture));

    /// <summary>The key of the head row.</summary>
    public byte[] HeadKeyOf(string id) => requests.Key(kind, id, Head);

    /// <summary>The common prefix of a log's keys.</summary>
    public byte[] PrefixOf(string id) => requests.Key(kind, id, "");

    /// <summary>The recorded end of a log; all zeros if nothing has been recorded.</summary>
    public async Task<JournalHead> ReadHeadAsync(string id, PersistenceOperation operation) =>
        (await ReadHeadWithContextAsync(id, operation).ConfigureAwait(false)).Head;

    /// <summary>Extracts the head from a read reply.</summary>
    public static JournalHead HeadOf(ClientReply reply) => reply switch
    {
        Found found => found.Versions.Where(version => !version.IsDeleted).Select(version => JournalHead.Decode(version.Value))
            .Aggregate((left, right) => left.Merge(right)),
        NotFound => default,
        RequestFailure failure => throw new AkkaKvException(failure),
        _ => throw new InvalidOperationException($"Unexpected response to a read: {reply.GetType().Name}."),
    };

    /// <summary>Merges an update into the head row and returns the result.</summary>
    public Task<JournalHead> NoteAsync(string id, JournalHead update, PersistenceOperation operation) =>
        ChangeHeadAsync(id, head => head.Merge(update), operation);

    /// <summary>Replaces the head row with a function of its value, and returns the result.</summary>
    public async Task<JournalHead> ChangeHeadAsync(string id, Func<JournalHead, JournalHead> change, PersistenceOperation operation)
    {
        for (var attempt = 0; ; attempt++)
        {
            var (head, context) = await ReadHeadWithContextAsync(id, operation).ConfigureAwait(false);
            var changed = change(head);
            if (changed == head) return head;
            if (await requests.PutAsync(HeadKeyOf(id), changed.Encode(), context, operation).ConfigureAwait(false)) return changed;
            if (attempt == HeadRetryLimit) throw new SecondWriterException(id, head.Highest);
            await requests.PauseAsync(attempt, operation).ConfigureAwait(false);
        }
    }

    /// <summary>Records the end of the log in the head row. After a transient failure, a later update covers it.</summary>
    public async Task<LogEnd> TryNoteAsync(string id, LogEnd end, PersistenceOperation operation)
    {
        try
        {
            await NoteAsync(id, new JournalHead(end.Last, 0, 0, end.Generation), operation).ConfigureAwait(false);
            return end with { Noted = end.Last };
        }
        catch (AkkaKvException e) when (e.Failure.IsTransient)
        {
            return end;
        }
    }

    /// <summary>
    /// The number of the row that holds an entry. An entry's number does not reveal where its row begins, so this searches backward in
    /// growing windows and finally falls back to the start of the log.
    /// </summary>
    public async Task<long> RowOfAsync(string id, long number, JournalHead head)
    {
        var first = head.PurgedTo + 1;
        var above = number;
        for (var width = NearestRows; width <= MultiRequest.MaximumEntries && above >= first; width *= 4)
        {
            var below = Math.Max(first, above - width + 1);
            var keys = Range(below, above).Select(row => KeyOf(id, row)).ToList();
            var replies = await requests.GetAsync(keys, requests.Begin()).ConfigureAwait(false);
            for (var index = replies.Length - 1; index >= 0; index--)
            {
                // This row is the nearest one before the entry. If it ends before the entry, the log ends there too.
                if (RowState.Of(replies[index]).Accepted is { Entry: { } entry })
                    return entry.Last >= number ? below + index : entry.Last + 1;
            }

            above = below - 1;
        }

        return first;
    }

    /// <summary>The rows from a number to the end of the log. Reads ahead in bounded windows (<see cref="RowPredictor"/>).</summary>
    public async IAsyncEnumerable<(long Row, RowState State)> FromAsync(string id, long row)
    {
        var predictor = new RowPredictor(settings.ReadAhead);
        var canList = settings.ReadAhead > 1;
        while (true)
        {
            if (canList && predictor.KeysToList > 0)
            {
                var listed = await TryListAfterAsync(id, row, predictor.KeysToList).ConfigureAwait(false);
                canList = listed is not null;
                predictor.OnListed(listed ?? []);
            }

            var rows = predictor.WindowFrom(row);
            var replies = await requests.GetAsync([.. rows.Select(number => KeyOf(id, number))], requests.Begin()).ConfigureAwait(false);
            for (var index = rows.IndexOf(row); index >= 0; index = rows.IndexOf(row))
            {
                var state = RowState.Of(replies[index]);
                if (state.Accepted is not { Entry: { } entry }) yield break;
                yield return (row, state);
                predictor.OnRead(row, entry.Last + 1);
                row = entry.Last + 1;
            }
        }
    }

    /// <summary>The first row in an inclusive range that has an entry; null if there is none. Reads every number up to it.</summary>
    public async Task<long?> FirstRowAsync(string id, long from, long to)
    {
        for (var first = from; first <= to; first += MultiRequest.MaximumEntries)
        {
            var keys = Range(first, Math.Min(to, first + MultiRequest.MaximumEntries - 1)).Select(row => KeyOf(id, row)).ToList();
            var replies = await requests.GetAsync(keys, requests.Begin()).ConfigureAwait(false);
            for (var index = 0; index < replies.Length; index++)
            {
                if (RowState.Of(replies[index]).Accepted is not null) return first + index;
            }
        }

        return null;
    }

    /// <summary>The numbers of the next rows that have as many digits as this one; null if the cluster cannot list keys.</summary>
    private async Task<IEnumerable<long>?> TryListAfterAsync(string id, long row, int limit)
    {
        var prefix = PrefixOf(id);
        var from = KeyOf(id, row);
        var page = await requests.TryListAsync(prefix, from, limit).ConfigureAwait(false);
        // The page may include the keys of another log, whose ID starts with this one and a slash.
        return page?.Rows.Where(listed => listed.Key.Length == from.Length)
            .Select(listed => LogKey.Parse(listed.Key.Span))
            .Where(key => key?.PrefixLength == prefix.Length && key.Value.Number > row)
            .Select(key => key!.Value.Number!.Value);
    }

    private async Task<(JournalHead Head, ReadOnlyMemory<byte> Context)> ReadHeadWithContextAsync(string id, PersistenceOperation operation)
    {
        var reply = await requests.GetAsync(HeadKeyOf(id), operation).ConfigureAwait(false);
        return (HeadOf(reply), reply is Found found ? found.Context : ((NotFound)reply).Context);
    }

    private static IEnumerable<long> Range(long from, long to)
    {
        for (var number = from; number <= to; number++) yield return number;
    }
}
