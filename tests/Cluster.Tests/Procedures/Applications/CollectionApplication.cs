using System.Globalization;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>A Redis collection of each type. Each step atomically adds its own elements and removes those of an earlier step.</summary>
internal sealed class CollectionApplication(int database, int elementsPerStep, int keptSteps) : Application
{
    private readonly Dictionary<string, long> _steps = CollectionSamples.Types.ToDictionary(type => type, _ => 0L);
    private ConnectionMultiplexer? _connection;

    public override string Prefix => $"redis/{database}/";

    private IDatabase Redis => _connection!.GetDatabase(database);

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        foreach (var type in CollectionSamples.Types)
        {
            var elements = (await ElementsAsync(type)).Select(element => element.ToString()).ToList();
            var step = elements.Count == 0 ? 0 : long.Parse(elements[^1].Split('-')[0], CultureInfo.InvariantCulture);
            var expected = Enumerable.Range(1 - keptSteps, keptSteps).SelectMany(offset => ElementsOf(step + offset));
            Assert.Equal(expected.Select(element => $"{type} {element}"), elements.Select(element => $"{type} {element}"));
            _steps[type] = step;
        }

        return new(_steps);
    }

    public override async Task WriteAsync()
    {
        foreach (var type in CollectionSamples.Types)
        {
            var transaction = Redis.CreateTransaction();
            var commands = Queue(transaction, type, _steps[type] + 1);
            Assert.True(await transaction.ExecuteAsync());
            await Task.WhenAll(commands);
            _steps[type]++;
        }
    }

    protected override async Task OnStartAsync() => _connection = await RedisNodes.ConnectAsync(Cluster.RedisPortOf(0));

    protected override async Task OnStopAsync()
    {
        if (_connection is not null) await _connection.DisposeAsync();
    }

    private RedisValue[] ElementsOf(long step) =>
        step < 1 ? [] : [.. Enumerable.Range(0, elementsPerStep).Select(index => (RedisValue)$"{step:D8}-element-{index:D3}")];

    /// <summary>Each collection's key is the name of its type.</summary>
    private List<Task> Queue(ITransaction redis, string type, long step)
    {
        var added = ElementsOf(step);
        var removed = ElementsOf(step - keptSteps);
        var length = elementsPerStep * keptSteps;
        return type switch
        {
            "list" => [redis.ListRightPushAsync(type, added), redis.ListTrimAsync(type, -length, -1)],
            "set" => [redis.SetAddAsync(type, added), redis.SetRemoveAsync(type, removed)],
            "zset" =>
            [
                redis.SortedSetAddAsync(type, [.. added.Select(element => new SortedSetEntry(element, step))]),
                redis.SortedSetRemoveRangeByScoreAsync(type, 0, step - keptSteps),
            ],
            "hash" =>
            [
                redis.HashSetAsync(type, [.. added.Select(element => new HashEntry(element, $"{element}{element}"))]),
                redis.HashDeleteAsync(type, removed),
            ],
            _ => [.. added.Select(element => redis.StreamAddAsync(type, "element", element, maxLength: length))],
        };
    }

    private async Task<IEnumerable<RedisValue>> ElementsAsync(string type) => type switch
    {
        "list" => await Redis.ListRangeAsync(type),
        "set" => (await Redis.SetMembersAsync(type)).Order(),
        "zset" => await Redis.SortedSetRangeByRankAsync(type),
        "hash" => (await Redis.HashKeysAsync(type)).Order(),
        _ => (await Redis.StreamRangeAsync(type)).Select(entry => entry["element"]),
    };
}
