using System.Runtime.CompilerServices;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Reads logs for queries while they are being written. Returns only decided rows and does not preempt a live writer.</summary>
internal sealed class LogReader(string kind, PersistenceRequests requests, PersistenceSettings settings, Func<Guid> newWriter)
{
    /// <summary>How many times to poll a claimed last row. After about a second, its writer is presumed dead.</summary>
    private const int PollLimit = 6;

    /// <summary>A watch can report a write before a quorum has it, so the polls after a wakeup start with this interval.</summary>
    private static readonly TimeSpan FollowUpInterval = TimeSpan.FromMilliseconds(100);

    private readonly RowRegister _register = new(requests, newWriter);

    /// <summary>The rows that are read.</summary>
    public LogRows Rows { get; } = new(kind, requests, settings);

    /// <summary>
    /// Streams rows in batches, starting with the row that contains <paramref name="from"/>. The first row may include earlier entries.
    /// </summary>
    /// <param name="id">The log.</param>
    /// <param name="from">The first number.</param>
    /// <param name="to">The last number.</param>
    /// <param name="refresh">How often to poll for new rows if no watch reports them; null to stop at the current end of the log.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="MissingEventsException">A row is missing in the middle of the log.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<LogPart> ReadAsync(
        string id, long from, long to, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (refresh is null) to = Math.Min(to, await EndAsync(id, cancellationToken).ConfigureAwait(false));
        var (next, misses) = (from, 0);
        var watch = new WatchKeys(Rows.PrefixOf(id)) { IsPrefix = true, OmitsValues = true, IgnoresExpiry = true };
        using var wakeup = new QueryWakeup(requests, watch, static item => item is not KeyDeleted, cancellationToken);
        var pause = refresh.GetValueOrDefault();
        for (long? row = null; next <= to;)
        {
            var head = await Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false);
            if (next <= head.DeletedTo)
            {
                (next, row) = (head.DeletedTo + 1, null);
                if (next > to) yield break;
            }

            row ??= await Rows.RowOfAsync(id, next, head).ConfigureAwait(false);
            var first = row;
            await foreach (var part in PartsAsync(id, row.Value, head, cancellationToken).ConfigureAwait(false))
            {
                yield return part;
                row = part.Entries[^1].Last + 1;
                next = Math.Max(next, row.Value);
                if (next > to) yield break;
            }

            misses = row == first && row <= head.Highest ? misses + 1 : 0;
            // The first time, the row may have been deleted since the head was read, or a trim has merged it into an earlier one.
            if (misses > 1) throw new MissingEventsException(id, row.Value);
            if (misses > 0)
            {
                var merged = await Rows.RowOfAsync(id, next, head).ConfigureAwait(false);
                if (next - merged < TagIndex.RowOffsets) row = merged;
            }

            if (refresh is not { } interval || misses > 0) continue;
            pause = await wakeup.WaitAsync(pause).ConfigureAwait(false) ? FollowUpInterval : 10 * pause;
            if (pause > interval) pause = interval;
        }
    }

    /// <summary>
    /// Ensures that a row returned by a read is decided. Waits for a writer that is still working on the row, and takes over from one that
    /// has died. Returns null if nothing is decided: the row has no entry and was not abandoned.
    /// </summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<JournalRow?> DecidedAsync(string id, long row, RowState state, CancellationToken cancellationToken)
    {
        var key = Rows.KeyOf(id, row);
        var operation = requests.Begin(cancellationToken);
        for (var attempt = 0; attempt < PollLimit; attempt++)
        {
            if (await _register.ConfirmAsync(key, state, operation).ConfigureAwait(false)) return state.Latest;
            if (state.Accepted is null) return null;
            await requests.PauseAsync(attempt, operation).ConfigureAwait(false);
            state = await _register.ReadAsync(key, operation).ConfigureAwait(false);
        }

        return await SettleAsync(id, row, state, 0, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Reads a row.</summary>
    public Task<RowState> ReadRowAsync(string id, long row, CancellationToken cancellationToken) =>
        _register.ReadAsync(Rows.KeyOf(id, row), requests.Begin(cancellationToken));

    /// <summary>Completes a row on behalf of its writer, or abandons it if it has no entry.</summary>
    /// <param name="id">The log.</param>
    /// <param name="row">The row.</param>
    /// <param name="state">The row as last read.</param>
    /// <param name="generation">The highest claim generation that the writer may use, if the row does not show it.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    public Task<JournalRow> SettleAsync(string id, long row, RowState state, ulong generation, CancellationToken cancellationToken) =>
        _register.SettleAsync(Rows.KeyOf(id, row), generation, state, id, row, requests.Begin(cancellationToken));

    /// <summary>Streams an actor's events in an inclusive range of sequence numbers, which are also their offsets.</summary>
    public async IAsyncEnumerable<FoundEvent> EventsAsync(
        string id, long from, long to, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var part in ReadAsync(id, Math.Max(1, from), to, refresh, cancellationToken).ConfigureAwait(false))
        {
            foreach (var one in part.Entries.SelectMany(entry => entry.Events))
            {
                if (one.SequenceNr >= from && one.SequenceNr <= to && one.SequenceNr > part.Head.DeletedTo)
                    yield return new FoundEvent(id, one, one.SequenceNr);
            }
        }
    }

    /// <summary>The content of the last decided row; null if there is none, or if it was removed.</summary>
    public async Task<Entry?> LastAsync(string id, CancellationToken cancellationToken)
    {
        var head = await Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false);
        var from = await Rows.RowOfAsync(id, head.Highest, head).ConfigureAwait(false);
        Entry? last = null;
        await foreach (var part in PartsAsync(id, from, head, cancellationToken).ConfigureAwait(false)) last = part.Entries[^1];
        return last;
    }

    /// <summary>The number of the current last entry, or 0.</summary>
    public async Task<long> EndAsync(string id, CancellationToken cancellationToken)
    {
        var head = await Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false);
        var end = head.Highest;
        await foreach (var part in PartsAsync(id, end + 1, head, cancellationToken).ConfigureAwait(false)) end = part.Entries[^1].Last;
        return end;
    }

    private async IAsyncEnumerable<LogPart> PartsAsync(
        string id, long from, JournalHead head, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var entries = new List<Entry>();
        (long Row, RowState State)? last = null;
        await foreach (var found in Rows.FromAsync(id, from).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            // A row is decided if another one follows.
            if (last is var (_, before)) entries.Add(before.Accepted!.Entry!);
            last = found;
            if (entries.Count < settings.ReadAhead) continue;
            yield return new LogPart(head, entries);
            entries = [];
        }

        if (last is var (number, state))
        {
            var row = state.Accepted;
            if (row!.Entry!.Last > head.Highest) row = await DecidedAsync(id, number, state, cancellationToken).ConfigureAwait(false);
            if (row?.Entry is { } entry) entries.Add(entry);
        }

        if (entries.Count > 0) yield return new LogPart(head, entries);
    }
}

/// <summary>Consecutive decided rows of a log.</summary>
/// <param name="Head">The head of the log, read before the rows.</param>
/// <param name="Entries">The rows' entries; never empty.</param>
internal sealed record LogPart(JournalHead Head, IReadOnlyList<Entry> Entries);
