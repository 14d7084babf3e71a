using System.Text;

namespace AkkaKv.Node.Tests;

public sealed class ScriptCacheTests
{
    [Fact]
    public void Cache_should_evict_the_least_recently_used_script()
    {
        var (cache, first, second) = (new ScriptCache(entryLimit: 2, long.MaxValue), Create("return 1"), Create("return 2"));
        cache.Add(first);
        cache.Add(second);

        Assert.Same(first, cache.Find(first.Hash.ToUpperInvariant()));
        cache.Add(Create("return 3"));

        Assert.Same(first, cache.Find(first.Hash));
        Assert.Null(cache.Find(second.Hash));
    }

    [Fact]
    public void Cache_should_count_the_compiled_size()
    {
        var (small, dense) = (Create("return 1"), Create($"return {{{string.Concat(Enumerable.Repeat("function() end,", 100))}}}"));
        var cache = new ScriptCache(entryLimit: 10, bytesLimit: 10_000);
        cache.Add(small);
        cache.Add(dense);
        Assert.Equal(2, cache.Count);

        dense.TryCompile(out _, out _);
        cache.Update(dense);

        Assert.Null(cache.Find(small.Hash));
        Assert.Equal(dense.MemoryBytes, cache.Bytes);
    }

    private static Script Create(string source)
    {
        Assert.True(Script.TryCreate(Encoding.UTF8.GetBytes(source), out var script, out _));
        return script;
    }
}
