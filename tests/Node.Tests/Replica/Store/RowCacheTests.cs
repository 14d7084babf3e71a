using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RowCacheTests
{
    [Fact]
    public void Cache_should_return_the_latest_record_of_a_row_or_nothing() => Seeded.Run(30, seed =>
    {
        var random = new Random(seed);
        var cache = new RowCache(new byte[random.Next(256, 20_000)]);
        var model = new Dictionary<RowId, (byte[] Record, RowDigest Digest)>();
        var hits = 0;

        // Few distinct tokens, so that different keys share buckets, tags and whole tokens.
        var rows = Enumerable.Range(0, 60).Select(key => new RowId(new Token((ulong)random.Next(20) << random.Next(40)), new[] { (byte)key })).ToList();
        for (var step = 0; step < 5_000; step++)
        {
            var row = rows[random.Next(rows.Count)];
            switch (random.Next(200))
            {
                case 0:
                    cache.Clear();
                    model.Clear();
                    break;
                case < 10:
                    cache.Remove(row);
                    model.Remove(row);
                    break;
                case < 100:
                    var record = new byte[random.Next(20) == 0 ? random.Next(20_000) : random.Next(1, 100)];
                    random.NextBytes(record);
                    model[row] = (record, new RowDigest((ulong)step, new KeyLifetime((uint)step)));
                    cache.Put(row, record, model[row].Digest);
                    break;
                default:
                    cache.PrefetchBucket(row.Token);
                    cache.PrefetchEntry(row.Token);
                    if (!cache.TryGet(row, out var found, out var digest)) break;
                    hits++;
                    Assert.Equal(model[row].Record, found.ToArray());
                    Assert.Equal(model[row].Digest, digest);
                    break;
            }
        }

        Assert.NotEqual(0, hits);
    });

    [Fact]
    public void Cache_should_hold_nearly_all_rows_that_fit()
    {
        using var memory = new NativeBuffer(8 << 20);
        var cache = new RowCache(memory.Memory);
        var rows = Enumerable.Range(0, 30_000).Select(key => RowId.Of(BitConverter.GetBytes(key))).ToList();
        foreach (var row in rows) cache.Put(row, new byte[170], default);

        Assert.InRange(rows.Count(row => cache.TryGet(row, out _, out _)), rows.Count * 99 / 100, rows.Count);
    }

    [Fact]
    public void Suspended_range_should_lose_its_rows_and_leave_the_others()
    {
        var cache = new RowCache(new byte[4096]);
        var rows = Enumerable.Range(0, 4).Select(place => new RowId(new Token((ulong)place << 62), new[] { (byte)place })).ToList();
        foreach (var row in rows) cache.Put(row, [1], default);

        cache.SuspendedRange = new TokenRange(rows[1].Token, rows[2].Token);
        cache.Put(rows[1], [2], default);
        cache.SuspendedRange = null;

        Assert.Equal([true, false, false, true], rows.Select(row => cache.TryGet(row, out _)));
        cache.Put(rows[2], [3], default);
        Assert.True(cache.TryGet(rows[2], out var record));
        Assert.Equal([3], record.ToArray());
    }

    [Fact]
    public void Suspended_cache_should_forget_its_rows_and_accept_none()
    {
        var cache = new RowCache(new byte[4096]);
        var (before, during) = (RowId.Of("a"u8.ToArray()), RowId.Of("b"u8.ToArray()));
        cache.Put(before, [1], default);
        cache.IsSuspended = true;
        cache.Put(during, [2], default);
        cache.IsSuspended = false;

        Assert.False(cache.TryGet(before, out _, out _));
        Assert.False(cache.TryGet(during, out _, out _));
        cache.Put(during, [3], default);
        Assert.True(cache.TryGet(during, out _, out _));
    }
}
