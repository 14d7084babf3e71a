using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Fills one page of <c>GET /kv</c> in token order. Unless the key indexes can serve it, a <see cref="Scan"/> stops at the end of its
/// partition, so this class continues through the following partitions until the page is full or its time is up.
/// </summary>
/// <remarks>
/// It scans several partitions concurrently: as many as should fit in the page, judging by those already read. Only cursors determine where
/// the page continues, so no keys are skipped during a ring change. A speculative result that does not start at the current cursor is
/// discarded.
/// </remarks>
/// <param name="ask">Scans one partition.</param>
/// <param name="ring">Provides the partition boundaries. Null while no ring exists.</param>
/// <param name="time">The monotonic clock.</param>
internal sealed class ListingPage(Func<Scan, Task<ClientReply>> ask, Ring? ring, TimeProvider time)
{
    /// <summary>The page is full once its keys and values reach this size.</summary>
    public const int LimitBytes = 1024 * 1024;

    /// <summary>The maximum number of partitions that are scanned concurrently.</summary>
    public const int AheadLimit = 16;

    /// <summary>
    /// A non-empty page ends after this time, which is short because the client sees nothing until then. An empty page may take longer,
    /// because it looks like an empty store.
    /// </summary>
    private static readonly TimeSpan FillTime = TimeSpan.FromSeconds(1);

    private readonly ImmutableArray<ScanRow>.Builder _rows = ImmutableArray.CreateBuilder<ScanRow>();
    private long _bytes;

    /// <summary>The number of partitions that have been read completely.</summary>
    private int _partitions;

    /// <summary>Reads a page for an HTTP request.</summary>
    public static Task<ClientReply> ReadAsync(HttpContext http, Scan scan)
    {
        var context = http.RequestServices.GetRequiredService<NodeParts>().Context;
        var page = new ListingPage(one => HttpDoor.AskAsync(http, one, one.Timeout), context.Ring, context.Time);
        return page.ReadAsync(scan, scan.Timeout ?? context.Settings.RequestTimeout, http.RequestAborted);
    }

    /// <summary>
    /// Returns a <see cref="ScanPage"/>, or a failure if the first partition fails. If a later partition fails, the page ends before it.
    /// </summary>
    /// <param name="scan">The prefix, limit and starting cursor.</param>
    /// <param name="timeout">The timeout for the whole page.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    public async Task<ClientReply> ReadAsync(Scan scan, TimeSpan timeout, CancellationToken cancellation)
    {
        var started = time.GetTimestamp();
        var searchTime = timeout / 2;
        var fillTime = searchTime < FillTime ? searchTime : FillTime;
        var (cursor, ahead, isFirst) = (scan.Cursor, 1, true);
        while (true)
        {
            var left = isFirst ? timeout : timeout - time.GetElapsedTime(started);
            var starts = StartsFrom(cursor, ahead);
            var scans = starts.Select(start => ask(scan with { Cursor = start, Limit = scan.Limit - _rows.Count, Timeout = left }));
            var replies = await Task.WhenAll(scans).ConfigureAwait(false);
            for (var i = 0; i < replies.Length && starts[i].Span.SequenceEqual(cursor.Span); i++)
            {
                if (replies[i] is not ScanPage page) return isFirst ? replies[i] : new ScanPage(_rows.ToImmutable(), cursor);
                isFirst = false;
                if (Take(scan, page) is { } stopped) return new ScanPage(_rows.ToImmutable(), stopped);
                cursor = page.Cursor;
                if (cursor.IsEmpty || IsFull(scan)) return new ScanPage(_rows.ToImmutable(), cursor);
            }

            var isOver = time.GetElapsedTime(started) >= (_rows.Count > 0 ? fillTime : searchTime);
            if (isOver || cancellation.IsCancellationRequested) return new ScanPage(_rows.ToImmutable(), cursor);
            ahead = IsPartitionStart(cursor) ? Math.Clamp(RemainingPartitions(scan), 1, Math.Min(2 * ahead, AheadLimit)) : 1;
        }
    }

    private bool IsFull(Scan scan) => _rows.Count >= scan.Limit || _bytes >= LimitBytes;

    /// <summary>
    /// Adds the matching rows. If the page fills up before the rows run out, returns the cursor after the last added row.
    /// </summary>
    private ReadOnlyMemory<byte>? Take(Scan scan, ScanPage page)
    {
        foreach (var row in page.Rows)
        {
            if (IsFull(scan))
            {
                // Keep the form of the coordinator's cursor, which determines whether the next page tries the indexes.
                return IndexedScanOperation.IsWorthTrying(scan with { Cursor = page.Cursor })
                    ? RowKey.Of(row.Key.Span)
                    : RowKey.After(RowKey.Of(_rows[^1].Key.Span));
            }

            _rows.Add(row);
            _bytes += row.Key.Length + (scan.OmitsValues ? 0 : row.Row.Versions.Sum(version => (long)version.Value.Length));
        }

        if (IsPartitionStart(page.Cursor)) _partitions++;
        return null;
    }

    /// <summary>Estimates how many more partitions fit in the page, assuming they are as large as the previous ones.</summary>
    private int RemainingPartitions(Scan scan)
    {
        var filled = Math.Max((double)_rows.Count / scan.Limit, (double)_bytes / LimitBytes);
        return filled == 0 ? AheadLimit : (int)Math.Min(AheadLimit, _partitions * (1 - filled) / filled);
    }

    private static bool IsPartitionStart(ReadOnlyMemory<byte> cursor) => cursor.Length == RowKey.TokenBytes;

    /// <summary>Returns the cursor, followed by the start cursors of the next partitions.</summary>
    private List<ReadOnlyMemory<byte>> StartsFrom(ReadOnlyMemory<byte> cursor, int count)
    {
        var starts = new List<ReadOnlyMemory<byte>> { cursor };
        if (ring is null || ScanOperation.TokenOf(cursor) is not { } token) return starts;
        for (var next = ring.PartitionOf(token) + 1; starts.Count < count && next < ring.Document.Partitions.Length; next++)
            starts.Add(RowKey.First(ring.StartOf(next)));
        return starts;
    }
}
