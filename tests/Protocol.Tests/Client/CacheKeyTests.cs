using AkkaKv.Testing;
using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol.Tests;

public sealed class CacheKeyTests
{
    [Theory]
    [InlineData('k', 1020)]
    [InlineData('€', 400)]
    [InlineData('k', 100_000)]
    public async Task Long_keys_that_differ_only_at_the_end_should_be_separate_entries(char letter, int length)
    {
        await using var kv = new InMemoryAkkaKv();
        var (cache, stem) = (new ClusterCache(kv, "web/", time: null), new string(letter, length));
        await cache.SetStringAsync(stem + "a", "1");
        await cache.SetStringAsync(stem + "b", "2");
        await cache.RemoveAsync(stem + "b");
        Assert.Equal(("1", null), (await cache.GetStringAsync(stem + "a"), await cache.GetStringAsync(stem + "b")));
    }

    [Fact]
    public void Key_at_the_limit_should_be_unchanged() =>
        Assert.Equal(Enumerable.Repeat((byte)'k', 1024), CacheKey.Encode(new string('k', 1024)));

    [Fact]
    public void Shortened_key_should_have_a_fixed_encoding() => Assert.Equal(
        [.. Enumerable.Repeat((byte)'k', 959), 0xFF, .. "011CC8DCADE24F43D2D7F95605D8481DA1D0B86475DEF49BE02BFC20CEE86E65"u8],
        CacheKey.Encode(new string('k', 1025)));
}
