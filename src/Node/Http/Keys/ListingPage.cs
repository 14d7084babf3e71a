using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Fills a page of <c>GET /kv</c>. A <see cref="Scan"/> ends with its partition, and most partitions may hold nothing that is wanted. So the page goes
/// on to the next ones until it is full, or until its time is over.
/// </summary>
/// <remarks>
/// Several partitions are asked at the same time: as many as the page has room for, going by those that it has read. Cursors alone decide where the
/// page goes on, so a page stays whole while the ring changes. The answers of partitions that were asked too early are dropped.
/// </remarks>
/// <param name="ask">Answers a scan of one partition.</param>
/// <param name="ring">Tells where the next partitions begin; null while there is no ring.</param>
/// <param name="time">The monotonic clock.</param>
internal sealed class ListingPage(Func<Scan, Task<ClientReply>> ask, Ring? ring, TimeProvider time)
{
    /// <summary>The page takes no further row once its keys and values have this size.</summary>
    public const int LimitBytes = 1024 * 1024;

    /// <summary>Most partitions that are asked at the same time.</summary>
    public const int AheadLimit = 16;

    /// <summary>
    /// After this time the page ends, if it has any key. It is short, because the reader sees nothing until then. An empty page may take longer, because it
    /// looks like an empty store.
    /// </summary>
    private static readonly TimeSpan FillTime = TimeSpan.FromSeconds(1);

    private readonly ImmutableArray<ScanRow>.Builder _rows = ImmutableArray.CreateBuilder<ScanRow>();
    private long _bytes;

    /// <summary>Partitions that the page has read to their end.</summary>
    private int _partitions;

    /// <summary>Reads a page for an HTTP request.</summary>
    public static Task<ClientReply> ReadAsync(HttpContext http, Scan scan)
    {
        var context = http.RequestServices.GetRequiredService<NodeParts>().Context;
        var page = new ListingPage(one => HttpDoor.AskAsync(http, one, one.Timeout), context.Ring, context.Time);
        return page.ReadAsync(scan, scan.Timeout ?? context.Settings.RequestTimeout, http.RequestAborted);
    }

    /// <summary>
    /// Returns a <see cref="ScanPage"/>, or the failure of the first partition. A later failure ends the page before the partition that has it.
    /// </summary>
    /// <param name="scan">What to read, and from where.</param>
    /// <param name="timeout">The time that the whole page may take.</param>
    /// <param name="cancellation">Cancelled when the client has gone.</param>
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
            var replies = await Task.WhenAll(starts.Select(start => ask(scan with { Cursor = start, Limit = scan.Limit - _rows.Count, Timeout = left })))
                .ConfigureAwait(false);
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
            ahead = IsPartitionStart(cursor) ? Math.Clamp(Room(scan), 1, Math.Min(2 * ahead, AheadLimit)) : 1;
        }
    }

    private bool IsFull(Scan scan) => _rows.Count >= scan.Limit || _bytes >= LimitBytes;

    /// <summary>Adds the wanted rows. Returns the cursor behind the last row if the page became full before the end of the answer.</summary>
    private ReadOnlyMemory<byte>? Take(Scan scan, ScanPage page)
    {
        foreach (var row in page.Rows)
        {
            // A coordinator of an earlier release sends every key.
            if (!row.Key.Span.StartsWith(scan.Prefix.Span)) continue;
            if (IsFull(scan)) return RowKey.After(RowKey.Of(_rows[^1].Key.Span));
            _rows.Add(row);
            _bytes += row.Key.Length + (scan.OmitsValues ? 0 : row.Row.Versions.Sum(version => (long)version.Value.Length));
        }

        if (IsPartitionStart(page.Cursor)) _partitions++;
        return null;
    }

    /// <summary>How many partitions more the page has room for, if they hold as much as those before.</summary>
    private int Room(Scan scan)
    {
        var filled = Math.Max((double)_rows.Count / scan.Limit, (double)_bytes / LimitBytes);
        return filled == 0 ? AheadLimit : (int)Math.Min(AheadLimit, _partitions * (1 - filled) / filled);
    }

    private static bool IsPartitionStart(ReadOnlyMemory<byte> cursor) => cursor.Length == RowKey.TokenBytes;

    /// <summary>The cursor, and those at which the partitions after it begin.</summary>
    private List<ReadOnlyMemory<byte>> StartsFrom(ReadOnlyMemory<byte> cursor, int count)
    {
        var starts = new List<ReadOnlyMemory<byte>> { cursor };
        if (ring is null || ScanOperation.TokenOf(cursor) is not { } token) return starts;
        for (var next = ring.PartitionOf(token) + 1; starts.Count < count && next < ring.Document.Partitions.Length; next++)
            starts.Add(RowKey.First(ring.StartOf(next)));
        return starts;
    }
}
