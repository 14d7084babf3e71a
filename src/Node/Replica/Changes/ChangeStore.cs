using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Reads the rows of the change log from a node's stores, on the calling thread. Thread-safe.</summary>
/// <remarks>A journal's row is in the store whose commit it describes. All other rows are in the first store.</remarks>
internal sealed class ChangeStore(ImmutableArray<IStorageEngine> stores)
{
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
                changes.Add(change with { Key = change.Key.ToArray() });
                bytes += ChangeSession.BytesOf(change);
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
}
