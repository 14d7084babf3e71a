using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Reads and deletes the rows of the change log in a node's stores. It reads on the calling thread. Thread-safe.</summary>
/// <remarks>A journal's row is in the store whose commit it describes. All other rows are in the first store.</remarks>
internal sealed class ChangeStore(ImmutableArray<IStorageEngine> stores)
{
    /// <summary>The maximum number of rows in a batch that deletes rows or saves coverage.</summary>
    public const int BatchRows = 4_096;

    private const int PageBytes = 256 * 1024;

    /// <summary>Bounds the work for a page that may turn out empty.</summary>
    private const int ScanBytes = 2 * 1024 * 1024;

    public ImmutableArray<IStorageEngine> Stores => stores;

    public static bool IsDiskFailure(Exception e) =>
        e is IOException or InvalidDataException or StorageException or ObjectDisposedException;

    /// <summary>The rows of a journal after a position, in order.</summary>
    public IEnumerable<StorageRow> RowsOf(ReplicaId origin, long journal, long after) =>
        StoreScan.Of(stores, RowKey.After(ChangeRows.KeyOf(origin, journal, after)), ChangeRows.EndOf(origin, journal));

    public LogState? StateOf(ReplicaId origin) =>
        stores[0].Get(ChangeRows.StateKeyOf(origin)) is { } value ? ChangeRows.ReadState(value.Span) : null;

    public IEnumerable<Coverage> CoverageOf(ReplicaId origin) => stores[0]
        .Scan(ChangeRows.KeyOf(origin, ChangeRows.CoverageJournal, 0), ChangeRows.EndOf(origin, ChangeRows.CoverageJournal))
        .Select(row => ChangeRows.ReadCoverage(row.Value.Span));

    /// <summary>The journals that have rows, including those of states and coverage. It reads one row of each.</summary>
    public IEnumerable<(ReplicaId Origin, long Journal)> Journals()
    {
        var from = ChangeRows.Start;
        while (StoreScan.Of(stores, from, ChangeRows.End).Take(1).Select(row => ChangeRows.ReadKey(row.Key.Span)).ToList() is [var first])
        {
            yield return (first.Origin, first.Journal);
            from = ChangeRows.EndOf(first.Origin, first.Journal);
        }
    }

    /// <summary>Sets the bounds of one of this node's journals from its rows.</summary>
    public void Load(ReplicaId self, ChangeJournal journal)
    {
        journal.First = FirstOf(self, journal.Id, after: 0);
        foreach (var store in stores)
        {
            var rows = store.Scan(ChangeRows.KeyOf(self, journal.Id, 0), ChangeRows.EndOf(self, journal.Id), ScanDirection.Backward);
            foreach (var last in rows.Take(1))
            {
                journal.LastPosition = Math.Max(journal.LastPosition, ChangeRows.ReadKey(last.Key.Span).Position);
                var end = ChangeRows.ReadMark(last.Value.Span).Offset + ChangeRows.BytesOf(last.Value.Span);
                journal.EndOffset = Math.Max(journal.EndOffset, end);
            }
        }
    }

    public JournalMark? FirstOf(ReplicaId origin, long journal, long after) =>
        RowsOf(origin, journal, after).Select(row => (JournalMark?)ChangeRows.ReadMark(row.Value.Span)).FirstOrDefault();

    /// <summary>Returns the position after which a journal's changes are later than a time, in Unix milliseconds.</summary>
    /// <remarks>A binary search between <paramref name="after"/> and <paramref name="until"/>.</remarks>
    public long PositionAt(ReplicaId origin, long journal, long time, long after, long until)
    {
        while (after < until)
        {
            var middle = after + ((until - after) / 2);
            var isLater = FirstOf(origin, journal, middle) is not { } next || next.Time > time;
            if (isLater) until = middle;
            else after = middle + 1;
        }

        return after;
    }

    /// <summary>Reads the changes that a request asks for from one journal.</summary>
    public ChangePage Read(ChangeRead request, long journal)
    {
        var changes = ImmutableArray.CreateBuilder<CommittedChange>();
        var (through, bytes, scanned) = (request.After, 0, 0);
        foreach (var row in RowsOf(request.Origin, journal, request.After))
        {
            foreach (var change in ChangeRows.ReadChanges(ChangeRows.ReadKey(row.Key.Span).Position, row.Value))
            {
                if (change.Position <= request.After) continue;
                if (change.Position > request.Until) return new ChangePage(changes.ToImmutable(), request.Until);
                if (changes.Count >= request.Limit || bytes >= PageBytes || scanned >= ScanBytes)
                    return new ChangePage(changes.ToImmutable(), through) { NextTime = Math.Max(1, change.Time) };
                through = change.Position;
                if (!change.Key.Span.StartsWith(request.Prefix.Span) || !request.Part.Contains(change.Key.Span)) continue;
                changes.Add(new CommittedChange(change.Position, change.Key.ToArray(), change.Hash) { Time = change.Time });
                bytes += ChangeSession.BytesOf(changes[^1]);
            }

            scanned += row.Value.Length;
        }

        return new ChangePage(changes.ToImmutable(), request.Until);
    }

    /// <summary>Reads a page of all rows, of any origin.</summary>
    public ImmutableArray<ChangeLogRow> Export(ReadOnlyMemory<byte> from)
    {
        var bytes = 0;
        return
        [
            .. StoreScan.Of(stores, from.IsEmpty ? ChangeRows.Start : from, ChangeRows.End)
                .TakeWhile(row => (bytes += ChangeRows.BytesOf(row.Value.Span)) <= PageBytes)
                .Select(row => new ChangeLogRow(row.Key.ToArray(), row.Value.ToArray())),
        ];
    }

    /// <summary>Deletes the rows of a journal that are after one position and up to another.</summary>
    public async Task DeleteAsync(ReplicaId origin, long journal, long after, long through)
    {
        var from = RowKey.After(ChangeRows.KeyOf(origin, journal, after));
        var until = RowKey.After(ChangeRows.KeyOf(origin, journal, through));
        foreach (var store in stores) await DeleteAsync(store, from, until).ConfigureAwait(false);
    }

    /// <summary>Deletes an origin's rows in the first store, in order, from a journal on.</summary>
    public Task DeleteAsync(ReplicaId origin, long fromJournal) =>
        DeleteAsync(stores[0], ChangeRows.KeyOf(origin, fromJournal, 0), ChangeRows.EndOf(origin, ChangeRows.CoverageJournal));

    private static async Task DeleteAsync(IStorageEngine store, byte[] from, byte[] until)
    {
        while (store.Scan(from, until).Take(BatchRows).Select(row => row.Key.ToArray()).ToList() is [.., var last] keys)
        {
            var batch = new WriteBatch();
            foreach (var key in keys) batch.Delete(key);
            await store.CommitAsync(batch).ConfigureAwait(false);
            from = RowKey.After(last);
        }
    }
}
