using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedStore;

namespace AkkaKv.Node.Tests;

public sealed class KeyExpiryTests
{
    private const long Soon = 1_000_000;
    private const long Later = 2_000_000;

    private readonly FaultInjectionFileSystem _files = new();
    private long? _now = Soon + 100_000;

    [Fact]
    public async Task Page_should_skip_a_key_only_after_its_latest_expiry()
    {
        await using var store = Open(_files, time: () => _now);
        await store.PutExpiringAsync(Soon, "expired", "extended", "persisted");
        store.Settle();
        await store.PutExpiringAsync(Later, "extended");
        await store.PutAsync("persisted");

        Assert.Equal(["extended", "persisted"], store.Listed()!);
        await using var recovered = Open(_files.AfterCrash(), time: () => _now);
        recovered.Settle();
        Assert.Equal(["extended", "persisted"], recovered.Listed()!);

        _now = null;
        Assert.Equal(["expired", "extended", "persisted"], recovered.Listed()!);
    }

    [Fact]
    public async Task Listing_should_remove_expired_entries_until_the_clock_goes_back()
    {
        await using var store = Open(_files, time: () => _now);
        await store.PutExpiringAsync(Soon, Keys("expired", 600));
        await store.PutAsync("live");
        await store.Index.CompactAsync();

        var first = store.Index.Read(ScanOf())!;
        Assert.False(first.IsEnd);
        Assert.Equal(["expired0511"], TextOf(first.Keys));
        store.Settle();
        Assert.Equal(["live"], store.Listed()!);

        _now = Soon - 1;
        Assert.Null(store.Listed());
        store.Check();
    }

    [Fact]
    public async Task Load_and_concurrent_write_should_keep_the_longer_lifetime()
    {
        await using var store = Open(_files, time: () => _now);
        await store.PutAsync("written");
        var loaded = new BulkKeys();
        loaded.Add(RowKey.Of("written"u8), new KeyLifetime(1));
        loaded.Add(RowKey.Of("expired"u8), new KeyLifetime(1));
        loaded.Add(RowKey.Of("loaded"u8), KeyLifetime.Forever);

        using (store.Index.AddBulk(loaded)) await store.PutExpiringAsync(Soon, "loaded");
        store.Settle();

        Assert.Equal(["loaded", "written"], store.Listed()!);
    }

    [Fact]
    public async Task Index_should_store_no_expiry_before_the_upgrade_is_finalized()
    {
        await using var store = Open(_files, time: () => _now, storesExpiry: false);
        await store.PutExpiringAsync(Soon, "key");
        store.Settle();

        Assert.Equal(["key"], store.Listed()!);
    }

    [Fact]
    public void Change_should_keep_its_format()
    {
        var keys = new KeyChanges();
        keys.Add("a"u8, new KeyLifetime(7));

        Assert.Equal("02" + "0100" + "61" + "07000000", Convert.ToHexString(keys.Encoded.Span));
        Assert.False(KeyChanges.IsValid(keys.Encoded.Span[..^1]));
    }
}
