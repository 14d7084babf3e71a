using System.Collections.Immutable;

namespace AkkaKv.Protocol.Tests;

public class CacheEntryTests
{
    private const long Never = CacheEntry.Never;

    [Fact]
    public void Entry_should_round_trip_with_a_fixed_encoding()
    {
        var entry = new CacheEntry(1, 0x0102030405060708, Never, 60_000, "x"u8.ToArray());
        Assert.Equal(
            "01" + "0100000000000000" + "0807060504030201" + "ffffffffffffff7f" + "60ea000000000000" + "78", Convert.ToHexStringLower(entry.Encode()));
        var read = CacheEntry.Decode(entry.Encode())!.Value;
        Assert.Equal(entry with { Value = default }, read with { Value = default });
        Assert.Equal("x"u8.ToArray(), read.Value.ToArray());
    }

    [Fact]
    public void Ttl_should_slightly_exceed_the_expiration_if_there_is_one()
    {
        var key = "k"u8.ToArray();
        var sliding = CacheEntry.Set(now: 1000, latest: Never, window: 800, default);
        Assert.Equal(TimeSpan.FromMilliseconds(900 + 60_000), ClusterCache.PutOf(key, sliding, now: 1000).TimeToLive);
        var absolute = CacheEntry.Set(now: 1000, latest: 6000, window: 0, default);
        Assert.Equal(TimeSpan.FromMilliseconds(5000 + 60_000), ClusterCache.PutOf(key, absolute, now: 1000).TimeToLive);
        Assert.Null(ClusterCache.PutOf(key, CacheEntry.Set(now: 1000, latest: Never, window: 0, default), now: 1000).TimeToLive);
        var far = CacheEntry.Set(now: 1000, latest: (long)TimeSpan.FromDays(40_000).TotalMilliseconds, window: 0, default);
        Assert.Null(ClusterCache.PutOf(key, far, now: 1000).TimeToLive);
    }

    [Fact]
    public void Invalid_bytes_should_decode_to_null()
    {
        Assert.Null(CacheEntry.Decode("john"u8.ToArray()));
        Assert.Null(CacheEntry.Decode(new byte[33]));
    }

    [Fact]
    public void Reads_should_not_extend_the_absolute_expiration()
    {
        var entry = CacheEntry.Set(now: 1000, latest: 1500, window: 400, default);
        Assert.True(entry.IsThere(1449));
        Assert.False(entry.IsThere(1450));
        entry = entry.Touched(1300);
        Assert.True(entry.IsThere(1499));
        Assert.False(entry.IsThere(1500));
        Assert.False(entry.NeedsTouch(1499));
    }

    [Fact]
    public void Sliding_entry_should_never_expire_early_and_rarely_be_rewritten()
    {
        var entry = CacheEntry.Set(now: 0, latest: Never, window: 800, default);
        var writes = 0;
        for (var now = 10; now <= 8000; now += 10)
        {
            Assert.True(entry.IsThere(now));
            if (!entry.NeedsTouch(now)) continue;
            entry = entry.Touched(now);
            writes++;
        }

        Assert.InRange(writes, 60, 80);
        Assert.True(entry.IsThere(8000 + 799));
        Assert.False(entry.IsThere(8000 + 901));
    }

    [Fact]
    public void Entry_without_an_expiration_should_never_expire()
    {
        var entry = CacheEntry.Set(now: 0, latest: Never, window: 0, default);
        Assert.True(entry.IsThere(Never - 1));
        Assert.False(entry.NeedsTouch(1));
        Assert.True(CacheEntry.Set(now: 1, latest: Never, window: Never, default).IsThere(Never - 1));
    }

    [Fact]
    public void Last_set_sibling_should_win_unless_one_is_a_removal()
    {
        var old = CacheEntry.Set(1, Never, 100, "old"u8.ToArray());
        var present = ClusterCache.Present(FoundOf(Value(old.Touched(50)), Value(CacheEntry.Set(2, Never, 0, "new"u8.ToArray())), Value(old)));
        Assert.Equal("new"u8.ToArray(), present!.Value.Value.ToArray());
        Assert.Equal(old.Touched(50).Until, ClusterCache.Present(FoundOf(Value(old.Touched(50)), Value(old)))!.Value.Until);
        Assert.Null(ClusterCache.Present(FoundOf(Value(old), new VersionedValue(default, "", true, ""))));
    }

    private static VersionedValue Value(CacheEntry entry) => new(entry.Encode(), "", false, "");

    private static Found FoundOf(params VersionedValue[] versions) => new(ImmutableArray.Create(versions), default, "", "", false);
}
