using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Frees the index rows whose events have all been removed, while applications keep running. Each instance runs once.</summary>
/// <remarks>
/// <para>Consecutive such rows are merged into one row without references, of at most <see cref="TagIndex.RowOffsets"/> offsets, so that a
/// reader finds it from any of them.</para>
/// <para>A writer that takes a removed row for the end of the index would append where no reader looks. Writers therefore check the head
/// row after a pause, and rows are removed only if they are older than any such pause and precede the end in the head row. Writers of
/// earlier releases do not check, so the row after their last one stays.</para>
/// </remarks>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
internal sealed class IndexTrim(PersistenceRequests requests, PersistenceSettings settings)
{
    /// <summary>Exceeds <see cref="TagIndex.PlaceLifetime"/> by enough for differences between clocks.</summary>
    public static readonly TimeSpan MinimumAge = TimeSpan.FromMinutes(3);

    private const int CachedHeads = 100_000;

    /// <summary>Bounds the memory for one index. The scan finds further rows one at a time.</summary>
    private const int ListedRows = 1_000_000;

    private readonly RepairScope _scope = new(RepairMode.Requested);
    private readonly LogRows _events = new(EventLog.Kind, requests, settings);
    private readonly Dictionary<string, long> _purgedTo = new(StringComparer.Ordinal);

    public long Indexes { get; private set; }

    public long RemovedRows { get; private set; }

    public long RemainingRows { get; private set; }

    /// <summary>Returns false, and changes nothing, if another trim is running or has ended within <paramref name="pause"/>.</summary>
    /// <exception cref="AkkaKvException">The cluster failed. Repeating the trim completes it.</exception>
    public async Task<bool> TryRunAsync(TrimLease lease, TimeSpan pause, Func<DateTimeOffset> now, CancellationToken cancellationToken)
    {
        var listing = new LogListing(requests, settings, _scope, []) { NumberLimit = ListedRows };
        if (!await listing.HasIndexesAsync(cancellationToken).ConfigureAwait(false)) return true;
        if (!await lease.TryAcquireAsync(pause, cancellationToken).ConfigureAwait(false)) return false;
        var writtenBefore = (now() - MinimumAge).ToUnixTimeMilliseconds();
        await foreach (var log in listing.IndexesAsync(cancellationToken).ConfigureAwait(false))
        {
            await TrimAsync(log, lease, writtenBefore, cancellationToken).ConfigureAwait(false);
            Indexes++;
        }

        await lease.ReleaseAsync(cancellationToken).ConfigureAwait(false);
        return true;
    }

    private async Task TrimAsync(ListedLog log, TrimLease lease, long writtenBefore, CancellationToken cancellationToken)
    {
        var scan = new LogScan(log, requests, settings, _scope, isReplaced: false);
        await scan.ReadHeadAsync(cancellationToken).ConfigureAwait(false);
        var run = new List<ScannedRow>();
        var end = 0L;
        await foreach (var row in scan.ReadRowsAsync(cancellationToken).ConfigureAwait(false))
        {
            await lease.KeepAsync(cancellationToken).ConfigureAwait(false);
            if (row.Number <= end)
            {
                // An interrupted trim has merged this row already.
                await scan.RemoveAsync([row.Number], cancellationToken).ConfigureAwait(false);
                RemovedRows++;
                continue;
            }

            RemainingRows++;
            end = row.Entry.Last;
            var isFree = row.WrittenAt > 0 && row.WrittenAt < writtenBefore && end <= scan.Head.Highest
                && await AreAllRemovedAsync(row.Entry, cancellationToken).ConfigureAwait(false);
            if (!isFree || !Continues(run, row)) await MergeAsync(scan, log, run, lease, cancellationToken).ConfigureAwait(false);
            if (isFree) run.Add(row);
        }

        await MergeAsync(scan, log, run, lease, cancellationToken).ConfigureAwait(false);
    }

    private static bool Continues(List<ScannedRow> run, ScannedRow row)
    {
        if (run is not [.., var previous] || previous.Entry.Last + 1 != row.Number) return false;
        var hasNoIdleWriter = previous.Entry.AllowsTrim || previous.State.Accepted!.Accepted == row.State.Accepted!.Accepted;
        return hasNoIdleWriter && row.Entry.Last - run[0].Number < TagIndex.RowOffsets;
    }

    /// <summary>Extends the first row over the others, removes those, and clears the list.</summary>
    private async Task MergeAsync(LogScan scan, ListedLog log, List<ScannedRow> run, TrimLease lease, CancellationToken cancellationToken)
    {
        if (run is [var first, .., var last])
        {
            await lease.KeepAsync(cancellationToken).ConfigureAwait(false);
            var entry = new Entry { Last = last.Entry.Last, Batch = first.Entry.Batch, AllowsTrim = last.Entry.AllowsTrim };
            // The claim of the last row tells the next trim whether its writer has also written the following row.
            var claim = last.State.Accepted!.Accepted;
            var merged = new JournalRow(claim, claim, entry).Encode();
            var key = scan.Rows.KeyOf(log.Id, first.Number);

            // A strong key rejects the put if it has been written since the scan. The rows then stay until the next trim.
            if (await requests.PutAsync(key, merged, first.State.Context, requests.Begin(cancellationToken)).ConfigureAwait(false))
            {
                await scan.RemoveAsync(run.Skip(1).Select(row => row.Number), cancellationToken).ConfigureAwait(false);
                RemovedRows += run.Count - 1;
                RemainingRows -= run.Count - 1;
            }
        }

        run.Clear();
    }

    /// <summary>Deleted events whose rows still exist do not count, because a restore can undo their deletion.</summary>
    private async Task<bool> AreAllRemovedAsync(Entry entry, CancellationToken cancellationToken)
    {
        foreach (var reference in entry.References.Where(reference => reference.Row > 0))
        {
            if (!_purgedTo.TryGetValue(reference.PersistenceId, out var purgedTo))
            {
                var head = await _events.ReadHeadAsync(reference.PersistenceId, requests.Begin(cancellationToken)).ConfigureAwait(false);
                if (_purgedTo.Count == CachedHeads) _purgedTo.Clear();
                purgedTo = head.PurgedTo;
                _purgedTo.Add(reference.PersistenceId, purgedTo);
            }

            var lastNeeded = reference.BackfillRow > 0 ? reference.Row + reference.Events - 1 : reference.Row;
            if (lastNeeded > purgedTo) return false;
        }

        return true;
    }
}
