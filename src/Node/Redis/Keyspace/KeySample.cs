using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Samples the keys with a prefix. Rows are stored in hash order, so any token range is a fair sample.</summary>
internal static class KeySample
{
    /// <summary>The standard error of an estimate is one over the square root of its sample: 1% for this size.</summary>
    private const int WantedKeys = 10_000;
    private const int FewestKeys = 1_000;
    private const int RandomKeyPages = 16;
    private const int RandomKeyRows = 16;

    /// <summary>Estimates the number of keys. Returns null if it found too few of them in time.</summary>
    public static async ValueTask<long?> EstimateAsync(IClusterClient cluster, ReadOnlyMemory<byte> prefix, TimeSpan timeLimit)
    {
        var startedAt = cluster.Time.GetTimestamp();
        var (count, cursor) = (0L, (ReadOnlyMemory<byte>)RowKey.First(default));
        while (count < WantedKeys && cluster.Time.GetElapsedTime(startedAt) < timeLimit
            && await ReadAsync(cluster, prefix, cursor, ListKeys.MaximumLimit).ConfigureAwait(false) is { } page)
        {
            (count, cursor) = (count + page.Rows.Length, page.Cursor);
            if (cursor.IsEmpty) return count;
        }

        return count < FewestKeys ? null : (long)(count * (ulong.MaxValue / (double)RowKey.TokenOf(cursor.Span).Value));
    }

    /// <summary>Returns a few keys that follow a random token, or none if the prefix is too rare.</summary>
    public static async ValueTask<ImmutableArray<ScanRow>> RandomAsync(IClusterClient cluster, ReadOnlyMemory<byte> prefix)
    {
        ReadOnlyMemory<byte> cursor = RowKey.First(new Token((ulong)Random.Shared.NextInt64() << 1));
        for (var pages = 0; pages < RandomKeyPages; pages++)
        {
            if (await ReadAsync(cluster, prefix, cursor, RandomKeyRows).ConfigureAwait(false) is not { } page) break;
            if (!page.Rows.IsEmpty) return page.Rows;
            cursor = page.Cursor.IsEmpty ? RowKey.First(default) : page.Cursor;
        }

        return [];
    }

    private static async ValueTask<ScanPage?> ReadAsync(
        IClusterClient cluster, ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> cursor, int limit)
    {
        var scan = new Scan { Prefix = prefix, Cursor = cursor, Limit = limit, OmitsValues = true, UsesPositions = true };
        return await cluster.SendWithRetriesAsync(scan).ConfigureAwait(false) as ScanPage;
    }
}
