using MongoDB.Bson;
using MongoDB.Driver;

namespace AkkaKv.Benchmarks;

/// <summary>Stores orders in two collections of a replica set, with journaled majority writes and majority reads.</summary>
/// <remarks>Documents stay raw BSON in the driver, because AkkaKv's client does not parse its values either.</remarks>
internal sealed class MongoOrders : IOrderStore
{
    public const string Name = "MongoDB";

    private const string Index = "by-customer";
    private const double DefaultCacheGigabytes = 3;

    private readonly MongoServers _servers;
    private readonly MongoClient _client;
    private readonly IMongoCollection<RawBsonDocument> _indexed;
    private readonly IMongoCollection<RawBsonDocument> _unindexed;
    private readonly OrderValues _values = new(json => BsonDocument.Parse(json).ToBson());

    private MongoOrders(MongoServers servers)
    {
        _servers = servers;
        _client = new MongoClient($"{servers.ConnectionString}&w=majority&journal=true&readConcernLevel=majority");
        _indexed = _client.GetDatabase("benchmark").GetCollection<RawBsonDocument>("order");
        _unindexed = _indexed.Database.GetCollection<RawBsonDocument>("plain");
    }

    public ServerGroup Servers => _servers;

    public IEnumerable<string> DataFiles => _servers.DataFiles;

    public static async Task<IOrderStore> StartAsync(IndexOptions options, string folder, CancellationToken stop) => new MongoOrders(
        await MongoServers.StartAsync(folder, (options.MemoryMebibytes / 2048.0) ?? DefaultCacheGigabytes, stop, options.FirstPort));

    public async ValueTask<string?> LoadAsync(ArraySegment<Order> orders)
    {
        await _indexed.InsertManyAsync(orders.Select(DocumentOf));
        await _unindexed.InsertManyAsync(orders.Select(DocumentOf));
        return null;
    }

    public async ValueTask<string?> PutAsync(OrderGroup group, Order order, bool isNew)
    {
        var collection = group == OrderGroup.Indexed ? _indexed : _unindexed;
        if (isNew)
        {
            await collection.InsertOneAsync(DocumentOf(order));
            return null;
        }

        var result = await collection.ReplaceOneAsync(new BsonDocument("_id", OrderValues.IdOf(order.Number)), DocumentOf(order));
        return result.MatchedCount == 1 ? null : CheckedClient.WrongValue;
    }

    public async ValueTask<string?> LookUpAsync(int customer, int expectedOrders)
    {
        var found = await _indexed.Find(new BsonDocument(OrderValues.Field, OrderValues.IdOf(customer))).ToListAsync();
        found.ForEach(document => document.Dispose());
        return found.Count == expectedOrders ? null : CheckedClient.WrongValue;
    }

    public async ValueTask<string?> ListAsync(int firstOrder)
    {
        var found = await _indexed.Find(new BsonDocument("_id", new BsonDocument("$gte", OrderValues.IdOf(firstOrder))))
            .Sort(new BsonDocument("_id", 1)).Limit(OrderTable.OrdersPerCustomer).ToListAsync();
        found.ForEach(document => document.Dispose());
        return found.Count > 0 ? null : CheckedClient.WrongValue;
    }

    /// <summary>By default, the command returns when all members have built the index.</summary>
    public Task BuildIndexAsync() => _indexed.Indexes.CreateOneAsync(
        new CreateIndexModel<RawBsonDocument>(new BsonDocument(OrderValues.Field, 1), new CreateIndexOptions { Name = Index }));

    public Task DropIndexAsync() => _indexed.Indexes.DropOneAsync(Index);

    public async Task<double> IndexBytesAsync()
    {
        // Sizes on disk change only with a checkpoint.
        await _client.GetDatabase("admin").RunCommandAsync<BsonDocument>(new BsonDocument("fsync", 1));
        return (await _indexed.Database.RunCommandAsync<BsonDocument>(new BsonDocument("dbStats", 1)))["indexSize"].ToDouble();
    }

    public Task<Dictionary<string, double>> CountersAsync() => Task.FromResult(new Dictionary<string, double>());

    public Task<double?> MemoryLimitBytesAsync() => Task.FromResult<double?>(null);

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return _servers.DisposeAsync();
    }

    private RawBsonDocument DocumentOf(Order order) => new(_values.Of(order));
}
