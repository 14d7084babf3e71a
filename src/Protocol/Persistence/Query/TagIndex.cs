using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>The write side of the tag indexes. Each index holds references to a tag's events in offset order.</summary>
/// <remarks>
/// <para>An index is a log to which any process may append, so its rows alone determine the order of offsets.</para>
/// <para>A writer first appends a reference, which assigns the offsets, and then writes the events with those offsets. Every acknowledged
/// event is therefore in the index, no matter when a process crashes. Readers resolve references whose events were never written
/// (<see cref="TagReader"/>). In the reverse order, a crash between the two steps would leave an event that no tag query could find.</para>
/// <para>Pending references within a process share a row. Processes take turns: a writer that finds another writer's claim gives it time to
/// finish before making a higher claim.</para>
/// <para><see cref="AllEventsIndex"/> is the same structure under another kind of row, so that no tag can collide with it.</para>
/// </remarks>
internal sealed class TagIndex(
    PersistenceRequests requests, PersistenceSettings settings, Func<Guid> newWriter, string kind = TagIndex.Kind)
{
    /// <summary>The kind of the indexes' rows.</summary>
    public const string Kind = "tag";

    /// <summary>
    /// The maximum number of offsets in a row, unless a single write needs more. A reader that resumes mid-row searches back this far.
    /// </summary>
    public const int RowOffsets = 256;

    /// <summary>An append is acknowledged only within this time after the writer has found its place. A trim spares younger rows.</summary>
    public static readonly TimeSpan PlaceLifetime = TimeSpan.FromSeconds(90);

    /// <summary>How long a writer uses a cached end before it checks again that no trim can have removed the next row.</summary>
    private static readonly TimeSpan PlaceCheckInterval = TimeSpan.FromSeconds(10);

    /// <summary>How many times a writer polls for a competing writer to finish before taking over.</summary>
    private const int PollLimit = 16;

    private readonly LogRows _rows = new(kind, requests, settings);
    private readonly RowRegister _register = new(requests, newWriter);
    private readonly LogEnds _ends = new(settings.Claims);
    private readonly Dictionary<string, Queue<Waiting>> _queues = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>Returns the tag. Throws <see cref="ArgumentException"/> if it is not valid Unicode or is too long for a key.</summary>
    public string Checked(string tag)
    {
        var most = KeyLimits.MaximumBytes - UnicodeText.ToUtf8($"{settings.KeyPrefix}{Kind}//{long.MaxValue}").Length;
        var bytes = UnicodeText.ToUtf8(UnicodeText.Checked(tag, "tag")).Length;
        return bytes <= most
            ? tag
            : throw new ArgumentException(
                $"The tag '{tag[..Math.Min(tag.Length, 64)]}...' is {bytes} bytes, but the limit is {most}.", nameof(tag));
    }

    /// <summary>Assigns tag index offsets to a row's events and records them in the entry.</summary>
    /// <param name="persistenceId">The persistent actor.</param>
    /// <param name="row">The number of the row that is about to be written.</param>
    /// <param name="entry">The events, and an offset to fill in for each of their tags.</param>
    /// <param name="generation">The generation of the claim under which the row will be proposed.</param>
    /// <param name="operation">The persist.</param>
    /// <exception cref="TagBusyException">Appending to an index timed out.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task AddAsync(string persistenceId, long row, Entry entry, ulong generation, PersistenceOperation operation)
    {
        if (entry.Offsets.Count == 0) return;
        await Task.WhenAll(entry.Offsets.Select(async offset =>
        {
            var events = entry.Events.Count(one => one.Tags.Contains(offset.Tag));
            var reference = new Reference { PersistenceId = persistenceId, Row = row, Events = events, Generation = generation };
            offset.First = await AddAsync(offset.Tag, reference, operation).ConfigureAwait(false);
        })).ConfigureAwait(false);
    }

    /// <summary>Appends a reference to an index, and returns its first offset.</summary>
    /// <exception cref="TagBusyException">Appending timed out.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<long> AddAsync(string tag, Reference reference, PersistenceOperation operation)
    {
        var waiting = new Waiting(reference);
        Enqueue(tag, waiting);
        try
        {
            return await requests.WithinAsync(waiting.Offset.Task, operation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw Busy(tag);
        }
    }

    private TagBusyException Busy(string tag) => kind == Kind ? new TagBusyException(tag) : new TagBusyException();

    private void Enqueue(string tag, Waiting waiting)
    {
        lock (_lock)
        {
            if (_queues.TryGetValue(tag, out var queue))
            {
                queue.Enqueue(waiting);
                return;
            }

            _queues.Add(tag, new Queue<Waiting>([waiting]));
        }

        _ = AppendAllAsync(tag);
    }

    private async Task AppendAllAsync(string tag)
    {
        while (Next(tag) is { Count: > 0 } batch)
        {
            try
            {
                var offset = await AppendAsync(tag, [.. batch.Select(waiting => waiting.Reference)]).ConfigureAwait(false);
                foreach (var waiting in batch)
                {
                    waiting.Offset.TrySetResult(offset);
                    offset += waiting.Reference.Events;
                }
            }
            // Every failure must reach the waiting persists.
            catch (Exception e)
            {
                foreach (var waiting in batch) waiting.Offset.TrySetException(e);
            }
        }
    }

    private List<Waiting> Next(string tag)
    {
        var (batch, offsets) = (new List<Waiting>(), 0);
        lock (_lock)
        {
            var queue = _queues[tag];
            while (queue.TryPeek(out var next) && (batch.Count == 0 || offsets + next.Reference.Events <= RowOffsets))
            {
                batch.Add(queue.Dequeue());
                offsets += next.Reference.Events;
            }

            if (batch.Count == 0) _queues.Remove(tag);
        }

        return batch;
    }

    /// <summary>Appends references in one row. Returns the first offset.</summary>
    private async Task<long> AppendAsync(string tag, IReadOnlyList<Reference> references)
    {
        var operation = requests.Begin();
        var offsets = references.Sum(reference => (long)reference.Events);
        var own = new Entry { References = { references }, Batch = ByteString.CopyFrom(newWriter().ToByteArray()), AllowsTrim = true };
        var end = await FindAsync(tag, operation).ConfigureAwait(false);
        while (true)
        {
            own.Last = end.Last + offsets;
            if (await DecideAsync(tag, end, own, operation).ConfigureAwait(false) is not var (row, claim))
            {
                end = await FindAsync(tag, operation).ConfigureAwait(false);
                continue;
            }

            end = end with { Last = row.Entry!.Last, Generation = Math.Max(end.Generation, row.Promised.Generation), Claim = claim };
            if (row.Entry.Batch == own.Batch) break;
            end = await SkipAsync(tag, end).ConfigureAwait(false);
        }

        // After a long pause, the row may have taken the place of one that a trim has removed, where no reader finds it.
        if (requests.Elapsed(end.Checked) > PlaceLifetime) throw Busy(tag);
        if (end.Last - end.Noted >= settings.HeadInterval) end = await _rows.TryNoteAsync(tag, end, operation).ConfigureAwait(false);
        _ends.Keep(tag, end);
        return end.Last - offsets + 1;
    }

    /// <summary>The end at which to append. A trim removes only rows up to the end in the head row (<see cref="IndexTrim"/>).</summary>
    private async Task<LogEnd> FindAsync(string tag, PersistenceOperation operation)
    {
        var cached = _ends.Take(tag);
        if (cached is { } recent && requests.Elapsed(recent.Checked) < PlaceCheckInterval) return recent;
        var head = await _rows.ReadHeadAsync(tag, operation).ConfigureAwait(false);
        if (cached is { } known && known.Last >= head.Highest) return known with { Checked = operation };
        var recorded = new LogEnd(head.Highest, head.Generation, head.Highest, LogClaim.None) { Checked = operation };
        return await SkipAsync(tag, recorded).ConfigureAwait(false);
    }

    /// <summary>Advances to the last row that has an entry, the only row that can be undecided.</summary>
    private async Task<LogEnd> SkipAsync(string tag, LogEnd end)
    {
        JournalRow? before = null;
        await foreach (var (_, state) in _rows.FromAsync(tag, end.Last + 1).ConfigureAwait(false))
        {
            if (before is not null)
            {
                var generation = Math.Max(end.Generation, before.Promised.Generation);
                end = end with { Last = before.Entry!.Last, Generation = generation, Claim = LogClaim.None };
            }

            before = state.Accepted;
        }

        return end;
    }

    /// <summary>
    /// Decides the row after the end, using another process's proposal if there is one and this writer's entry otherwise. Returns the row
    /// and the claim with which the next row can skip phase 1. There is such a claim only if this writer's own proposal decided its entry.
    /// Returns null if the index has moved past the row, which a trim may have removed.
    /// </summary>
    private async Task<(JournalRow Row, LogClaim Claim)?> DecideAsync(string tag, LogEnd end, Entry own, PersistenceOperation operation)
    {
        var key = _rows.KeyOf(tag, end.Last + 1);
        if (end.Claim != LogClaim.None
            && await _register.ProposeAsync(key, end.Claim, own, RowState.Unseen, operation).ConfigureAwait(false))
            return (new JournalRow(end.Claim, end.Claim, own), end.Claim);
        var (waited, claimed) = (0, LogClaim.None);
        while (!requests.IsOver(operation))
        {
            var seen = await _register.ReadAsync(key, operation).ConfigureAwait(false);
            if (seen.Accepted is { } accepted && await _register.ConfirmAsync(key, seen, operation).ConfigureAwait(false))
                return (accepted, LogClaim.None);
            waited = seen.Promised == claimed ? waited + 1 : 0;
            claimed = seen.Promised;
            // On a slow cluster, the polls would outlast every append, and the claim of a dead writer would never be replaced.
            var hasTimeToWait = requests.Elapsed(operation) < settings.Timeout / 2;
            if (claimed != LogClaim.None && waited < PollLimit && hasTimeToWait)
            {
                await requests.PauseAsync(0, operation).ConfigureAwait(false);
                continue;
            }

            var result = await _register.ClaimAsync(key, end.Generation, seen, operation, attempts: 1).ConfigureAwait(false);
            if (result is not var (claim, state)) continue;
            if (state.Accepted is null && (await _rows.ReadHeadAsync(tag, operation).ConfigureAwait(false)).Highest > end.Last) return null;
            var entry = state.Accepted?.Entry ?? own;
            if (await _register.ProposeAsync(key, claim, entry, state, operation).ConfigureAwait(false))
                return (new JournalRow(claim, claim, entry), entry == own ? claim : LogClaim.None);
        }

        throw Busy(tag);
    }

    /// <summary>A reference that waits for its offset.</summary>
    private sealed record Waiting(Reference Reference)
    {
        public TaskCompletionSource<long> Offset { get; } = new();
    }
}
