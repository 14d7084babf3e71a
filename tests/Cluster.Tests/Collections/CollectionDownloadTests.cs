using System.Text;
using AkkaKv.Cli;
using AkkaKv.Node;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Collections that need several responses, and that change between them.</summary>
[Collection(CollectionNodes.Name)]
[Soak("redis")]
public sealed class CollectionDownloadTests(CollectionNodes nodes) : IAsyncLifetime
{
    private const int Database = 7;
    private const int Size = 12;

    private static readonly string Filler = new('x', 500_000);

    private readonly IDatabase _redis = nodes.Database(Database);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _redis.KeyDeleteAsync("large");

    [Fact]
    public async Task List_that_changes_before_every_request_should_be_read_as_of_the_last_one()
    {
        var next = 0;
        while (next < Size) await _redis.ListRightPushAsync("large", $"{next++} {Filler}");

        var elements = await DownloadAsync(CollectionType.List, async () =>
        {
            await _redis.ListLeftPopAsync("large");
            await _redis.ListRightPushAsync("large", $"{next++} {Filler}");
            await _redis.ListSetByIndexAsync("large", Size / 2, $"changed{next} {Filler}");
        });

        Assert.Equal((await _redis.ListRangeAsync("large")).Select(value => LabelOf(value!)), elements.Select(element => element[0]));
    }

    [Fact]
    public async Task Stream_that_changes_before_every_request_should_be_read_as_of_the_last_one()
    {
        var last = 0;
        while (last < Size) await _redis.StreamAddAsync("large", "f", Filler, $"{++last}-0");
        await _redis.StreamCreateConsumerGroupAsync("large", "g", "0-0");

        var elements = await DownloadAsync(
            CollectionType.Stream, () => _redis.StreamAddAsync("large", "f", Filler, $"{++last}-0", maxLength: Size));

        Assert.Equal(
            [.. Enumerable.Range(last - Size + 1, Size).Select(id => $"entry {id}-0"), "group g", $"state {last}-0"],
            elements.Select(element => $"{element[0]} {element[1]}"));
    }

    [Fact]
    public async Task Hash_should_keep_its_field_order()
    {
        var fields = Enumerable.Range(0, Size).Select(number => $"field{number}").ToList();
        foreach (var field in fields) await _redis.HashSetAsync("large", field, Filler);

        var elements = await DownloadAsync(CollectionType.Hash, () => _redis.HashSetAsync("large", "field1", "changed"));

        Assert.Equal(fields, elements.Select(element => element[0]));
        Assert.All(elements, element => Assert.Equal(2, element.Length));
    }

    private static string LabelOf(string text) => text.Split(' ')[0];

    private async Task<List<string[]>> DownloadAsync(CollectionType type, Func<Task> change)
    {
        var time = TimeProvider.System;
        using var client = new KvClient(new ServerSet([new Uri(nodes.Cluster.Address)], time), RetryPolicy.Default, time);
        var requests = 0;
        var download = new CollectionDownload(SendAsync, Encoding.UTF8.GetBytes($"redis/{Database}/large"), type, spillDirectory: null);

        var parts = await download.ReadAsync(CancellationToken.None).Select(part => CollectionPart.Decode(part)).ToListAsync();

        Assert.True(requests > 1, "The collection fits in one response.");
        Assert.False(parts[^1].HasMore);
        return [.. parts.SelectMany(part => part.Elements).Select(element => element.Select(text => LabelOf(Encoding.UTF8.GetString(text.Span))).ToArray())];

        async Task<KvResponse> SendAsync(KvRequest request, CancellationToken cancellation)
        {
            requests++;
            await change();
            return await client.SendAsync(request, TimeSpan.FromMinutes(2), cancellation);
        }
    }
}
