using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class PrefixSamplerTests
{
    private const int Partitions = 16;

    private readonly FakeTimeProvider _time = new();
    private readonly List<StorageRow> _rows = [];
    private readonly Dictionary<Guid, byte[]> _anchors = [];
    private readonly Dictionary<string, long> _bytes = [];

    [Fact]
    public async Task Sample_should_find_each_large_prefix_among_many_small_ones()
    {
        Add("users:", 100_000, 50, number => Encoding.UTF8.GetBytes($"users:{number}"));
        Add("photos/", 8_000, 500, number => Encoding.UTF8.GetBytes($"photos/{number}/large"));
        Add("", 80_000, 50, number => Encoding.UTF8.GetBytes($"session{number}/state"));
        Add("carts/", 16_000, 500, number => CollectionKeys.Page(CollectionOf(number / 2, $"carts/{number / 2}"), 1 + number));
        var queue = CollectionOf(-1, "queue");
        var home = PageHome.Of("queue"u8, Partitions);
        var pages = Enumerable.Range(1, 120_000).Select(number => CollectionKeys.Page(queue, number))
            .Where(key => home.Contains(Token.Of(key))).ToList();
        Add("queue", pages.Count, 500, number => pages[number]);
        var sampler = new PrefixSampler(new PrefixQuestion([], [.. "/:"u8], [.. Enumerable.Range(0, Partitions)], Partitions), Scan, _time);

        sampler.Read(TimeSpan.FromMilliseconds(50));
        var sample = await sampler.EstimateAsync(id => Task.FromResult(_anchors.GetValueOrDefault(id)));
        var sizes = ClusterPrefixSizes.Merge([sample], [], [.. "/:"u8]);

        Assert.InRange(sizes.SampledShare, 0.1, 0.25);
        Assert.Equal(["carts/", "photos/", "queue", "users:"], sizes.Children.Select(child => child.Prefix).Order());
        Assert.All(sizes.Children, child => Assert.InRange((double)child.Bytes / _bytes[child.Prefix!], 0.9, 1.1));
        Assert.InRange(sizes.Keys, 180_000, 196_000);
        Assert.Equal(1, Assert.Single(sizes.Children, child => child.IsKey).Keys);
    }

    private Guid CollectionOf(int number, string key)
    {
        var id = new Guid(number, 0, 0, new byte[8]);
        _anchors[id] = Encoding.UTF8.GetBytes(key);
        return id;
    }

    private void Add(string child, int count, int valueBytes, Func<int, byte[]> keyOf)
    {
        var sibling = new Protocol.Wire.Sibling { Value = Google.Protobuf.ByteString.CopyFrom(new byte[valueBytes]) };
        var record = Google.Protobuf.MessageExtensions.ToByteArray(new Protocol.Wire.Record { Siblings = { sibling } });
        var keys = Enumerable.Range(0, count).Select(keyOf).ToList();
        _rows.AddRange(keys.Select(key => new StorageRow(RowKey.Of(key), record)));
        _bytes[child] = keys.Sum(key => key.Length + record.Length);
    }

    /// <summary>Each row takes a microsecond.</summary>
    private List<StorageRow> Scan(TokenRange range)
    {
        var rows = _rows.FindAll(row => range.Contains(RowKey.TokenOf(row.Key.Span)));
        _time.Advance(TimeSpan.FromMicroseconds(rows.Count));
        return rows;
    }
}
