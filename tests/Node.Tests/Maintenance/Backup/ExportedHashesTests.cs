using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.FakeExportSource;

namespace AkkaKv.Node.Tests;

/// <summary>The previous backup has 100 keys, which the owners A, B and C hold.</summary>
public sealed class ExportedHashesTests
{
    private const int Nodes = 64;

    private static readonly byte[] Old = RecordCodec.Encode(TestRestores.RecordOf("old"));
    private static readonly byte[] New = RecordCodec.Encode(TestRestores.RecordOf(firstReplica: 2, "new"));
    private static readonly string[] Keys = [.. Enumerable.Range(0, 100).Select(number => $"key-{number}")];

    private readonly FakeExportSource _cluster = new();

    public ExportedHashesTests()
    {
        foreach (var key in Keys) _cluster.Store(key, Old, A, B, C);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Write_on_any_one_member_should_make_only_its_node_differ(ulong member)
    {
        Assert.Empty(await DifferencesAsync());

        _cluster.Store(Keys[7], New, new ReplicaId(member));

        var difference = Assert.Single(await DifferencesAsync());
        Assert.InRange(Token.Of(Encoding.UTF8.GetBytes(Keys[7])).Value, difference.First, difference.Last);
        Assert.Equal((ulong.MaxValue / Nodes, 0), (difference.Last - difference.First, _cluster.StreamedRows));
    }

    [Fact]
    public async Task Whole_range_should_differ_without_trees()
    {
        _cluster.HasTrees = false;

        Assert.Equal([(0UL, ulong.MaxValue)], await DifferencesAsync());
    }

    [Fact]
    public async Task Export_should_fail_if_a_write_could_be_missing()
    {
        _cluster.Down.UnionWith([D, E]);

        await Assert.ThrowsAsync<ExportException>(DifferencesAsync);
    }

    private async Task<List<(ulong First, ulong Last)>> DifferencesAsync()
    {
        byte[] body = [];
        var request = new ExportRequest(TokenRange.All, Snapshot: 0, []) { HashedNodes = Nodes };
        await new RangeExport(_cluster).RunAsync(request, sent => Task.FromResult(body = sent.ToArray()), CancellationToken.None);
        var response = ExportedHashes.Read(body);
        var known = Keys.Select(Encoding.UTF8.GetBytes).Select(key => (Token.Of(key), RecordHashReader.Hash(Old, key)));
        return [.. new TreeNodes(response.LeafBits, (0, ulong.MaxValue), Nodes, known).DifferencesFrom(response.Hashes)];
    }
}
