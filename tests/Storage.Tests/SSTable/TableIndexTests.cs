using CsCheck;

namespace AkkaKv.Storage.Tests;

public sealed class TableIndexTests
{
    /// <summary>Short and long keys with zero bytes, which look like the padding of a head.</summary>
    private static readonly Gen<string> AnyKey = Gen.Select(
        Gen.Int[0, 2],
        Gen.String[Gen.Char['\0', '\u0002'], 1, 10],
        (start, end) => (start == 0 ? "" : start == 1 ? "\0\0\0\0\0\0" : "shared by some") + end);

    private readonly TableCache _cache = new(new StorageCache(0));

    [Fact]
    public void Index_should_match_a_linear_search() => Gen.Select(AnyKey.Array[0, 40], AnyKey.Array[20]).Sample((keys, probes) =>
    {
        List<string> separators = ["", .. keys.Distinct().Order(StringComparer.Ordinal)];
        using var index = Build(separators, blockBytes: 100);

        Assert.Equal(separators, Enumerable.Range(0, index.Count).Select(block => Rows.Text(index.Start(block))));
        foreach (var key in probes.Concat(separators))
            Assert.Equal(separators.FindLastIndex(start => string.CompareOrdinal(start, key) <= 0), index.Find(Rows.Bytes(key)));
    });

    [Fact]
    public void Index_should_locate_blocks_beyond_4_GiB()
    {
        const int BlockBytes = 1 << 30;
        using var index = Build(["", .. "abcdefghijk".Select(letter => $"{letter}")], BlockBytes);

        Assert.All(
            Enumerable.Range(0, index.Count),
            block => Assert.Equal(new BlockHandle(block * ((long)BlockBytes + BlockIO.TrailerBytes), BlockBytes), index[block]));
    }

    [Fact]
    public void Malformed_index_should_be_reported_as_corruption()
    {
        Assert.Throws<CorruptionException>(() => Build([], 100));
        Assert.Throws<CorruptionException>(() => Build(["", "a", "b"], 100, restartInterval: 2));
        Assert.Throws<CorruptionException>(() => Build(["", "a", "b"], 100, fileBytes: 300));
        Assert.Equal(0, _cache.Statistics.PinnedBytes);
    }

    private TableIndex Build(List<string> separators, int blockBytes, int restartInterval = 1, long fileBytes = long.MaxValue)
    {
        var builder = new BlockBuilder(restartInterval);
        foreach (var (block, separator) in separators.Index())
            TableIndex.Add(builder, Rows.Bytes(separator), new BlockHandle(block * ((long)blockBytes + BlockIO.TrailerBytes), blockBytes));
        return TableIndex.Parse(new Block("/store/000001.sst", 0, builder.Finish().ToArray()), fileBytes, _cache);
    }
}
