using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Scans a token range across all of a node's stores, each of which holds part of every range.</summary>
internal static class StoreScan
{
    /// <summary>
    /// The maximum number of non-matching rows that one page may skip. It bounds the work for a page that may turn out empty.
    /// </summary>
    private const int PassedRowsLimit = 10_000;

    /// <summary>The maximum number of bytes that one page may read without sending. It bounds the same work when rows are large.</summary>
    private const int UnsentBytesLimit = 4 * 1024 * 1024;

    /// <summary>Reads one page of a scan, up to its limits. Reads from disk on the calling thread.</summary>
    public static ReplicaRows Page(ImmutableArray<IStorageEngine> stores, ReplicaScan scan)
    {
        var rows = new List<ReplicaRow>();
        var (bytes, passed, unsent) = (0, 0, 0);
        ReadOnlyMemory<byte> readTo = default;
        foreach (var row in Of(stores, scan.From, scan.Until.IsEmpty ? RowKey.End : scan.Until))
        {
            if (rows.Count == scan.LimitRows || bytes >= scan.LimitBytes || passed == PassedRowsLimit || unsent >= UnsentBytesLimit)
                return new ReplicaRows([.. rows], IsEnd: false) { ReadTo = readTo };
            if (!RowKey.KeyOf(row.Key).Span.StartsWith(scan.KeyPrefix.Span))
            {
                readTo = row.Key;
                passed++;
                unsent += row.Key.Length + row.Value.Length;
                continue;
            }

            var record = scan.OmitsValues ? WithoutValues(row.Value) : row.Value;
            rows.Add(new ReplicaRow(row.Key, record));
            readTo = default;
            bytes += row.Key.Length + record.Length;
            unsent += row.Value.Length - record.Length;
        }

        return new ReplicaRows([.. rows], IsEnd: true);
    }

    /// <summary>The rows in [from, until), in order. Reads the disk on the thread that enumerates them.</summary>
    public static IEnumerable<StorageRow> Of(ImmutableArray<IStorageEngine> stores, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
        => Of(stores, store => store.Scan(from, until));

    /// <summary>Merges one scan of each store. A scan advances only when the row after its current one is requested.</summary>
    public static IEnumerable<StorageRow> Of(ImmutableArray<IStorageEngine> stores, Func<IStorageEngine, IEnumerable<StorageRow>> scan) =>
        stores.Length == 1 ? scan(stores[0]) : Merge(stores, scan);

    private static byte[] WithoutValues(ReadOnlyMemory<byte> record)
    {
        if (!RegisterCodec.IsRegister(record)) return RecordCodec.Encode(RecordCodec.Decode(record).WithoutValues());
        var held = RegisterCodec.Decode(record);
        return RegisterCodec.Encode(held with { Register = held.Register.WithoutValues() });
    }

    private static IEnumerable<StorageRow> Merge(ImmutableArray<IStorageEngine> stores, Func<IStorageEngine, IEnumerable<StorageRow>> scan)
    {
        var byKey = Comparer<ReadOnlyMemory<byte>>.Create((x, y) => x.Span.SequenceCompareTo(y.Span));
        var heads = new PriorityQueue<IEnumerator<StorageRow>, ReadOnlyMemory<byte>>(byKey);
        var scans = new List<IEnumerator<StorageRow>>(stores.Length);
        try
        {
            foreach (var store in stores) scans.Add(scan(store).GetEnumerator());
            scans.ForEach(Advance);
            while (heads.TryDequeue(out var head, out _))
            {
                yield return head.Current;
                Advance(head);
            }
        }
        finally
        {
            // Each scan pins its store's memtables and tables.
            foreach (var rows in scans) rows.Dispose();
        }

        void Advance(IEnumerator<StorageRow> rows)
        {
            if (rows.MoveNext()) heads.Enqueue(rows, rows.Current.Key);
        }
    }
}
