using MongoDB.Bson;
using MongoDB.Driver;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Stores <see cref="LargeRows"/> as documents through the official driver. A write waits for the journals of a majority, and a read
/// returns what a majority has.
/// </summary>
internal sealed class MongoTarget : ILoadTarget, IDisposable
{
    private readonly LargeRows _rows;
    private readonly MongoClient _client;
    private readonly IMongoCollection<BsonDocument> _documents;

    public MongoTarget(MongoServers servers, LargeRows rows)
    {
        _rows = rows;
        _client = new MongoClient($"{servers.ConnectionString}&w=majority&journal=true&readConcernLevel=majority");
        _documents = _client.GetDatabase("benchmark").GetCollection<BsonDocument>("rows");
    }

    public int Count { get; set; }

    /// <summary>Inserts the first version of some rows in one request, as an application would load them.</summary>
    public async ValueTask<string?> InsertAsync(int first, int count)
    {
        var rows = Enumerable.Range(first, count).ToList();
        await _documents.InsertManyAsync(rows.Select(row => DocumentOf(row, version: 1)));
        foreach (var row in rows)
            _rows.EndWrite(row, version: 1);
        return null;
    }

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        try
        {
            return isWrite ? await ReplaceAsync(row) : await FindAsync(row);
        }
        catch (MongoException failure)
        {
            return failure.GetType().Name;
        }
    }

    public void Dispose() => _client.Dispose();

    private static BsonDocument FilterOf(int row) => new("_id", LargeRows.Key(row));

    private BsonDocument DocumentOf(int row, int version) => FilterOf(row).Add("value", _rows.Value(row, version));

    private async Task<string?> FindAsync(int row)
    {
        var acknowledged = _rows.Acknowledged(row);
        var document = await _documents.Find(FilterOf(row)).FirstOrDefaultAsync();
        return document is not null && _rows.IsCurrent(row, acknowledged, document["value"].AsByteArray) ? null : CheckedClient.WrongValue;
    }

    private async Task<string?> ReplaceAsync(int row)
    {
        int version;
        while (!_rows.TryBeginWrite(row, out version))
            row = Random.Shared.Next(Count);
        await _documents.ReplaceOneAsync(FilterOf(row), DocumentOf(row, version));
        _rows.EndWrite(row, version);
        return null;
    }
}
