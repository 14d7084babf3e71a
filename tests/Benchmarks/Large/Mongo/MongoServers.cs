using System.Globalization;
using AkkaKv.Testing;
using MongoDB.Bson;
using MongoDB.Driver;

namespace AkkaKv.Benchmarks;

/// <summary>A MongoDB replica set of three members, with default settings apart from the size of the cache.</summary>
internal sealed class MongoServers(string folder, int? firstPort) : ServerGroup
{
    private const int Members = 3;
    private const string SetName = "benchmark";

    private readonly int _firstPort = firstPort ?? LoopbackPorts.Reserve(Members);

    public List<ServerProcess> Running { get; } = [];

    public string ConnectionString => $"mongodb://{string.Join(',', Hosts)}/?replicaSet={SetName}";

    public IEnumerable<string> DataFiles => Directory.GetFiles(folder, "*.wt", SearchOption.AllDirectories);

    private IEnumerable<string> Hosts => Enumerable.Range(_firstPort, Members).Select(port => $"127.0.0.1:{Text(port)}");

    public static async Task<MongoServers> StartAsync(string folder, double cacheGigabytes, CancellationToken stop, int? firstPort = null)
    {
        var group = new MongoServers(folder, firstPort);
        await StartedAsync(group, () =>
        {
            for (var member = 0; member < Members; member++)
                group.StartMember(member, cacheGigabytes);
            return group.InitiateAsync(stop);
        });
        return group;
    }

    private static string Text(double number) => number.ToString(CultureInfo.InvariantCulture);

    private void StartMember(int member, double cacheGigabytes)
    {
        var name = $"m{member + 1}";
        var own = Path.Combine(folder, name);
        var data = Directory.CreateDirectory(Path.Combine(own, "data")).FullName;
        var process = ServerProcess.Start(
            name, "mongod", own,
            [
                "--replSet", SetName, "--bind_ip", "127.0.0.1", "--port", Text(_firstPort + member), "--nounixsocket", "--quiet",
                "--dbpath", data, "--logpath", Path.Combine(own, "mongod.log"), "--wiredTigerCacheSizeGB", Text(cacheGigabytes),
            ]);
        Running.Add(process);
        Add(process);
    }

    private async Task InitiateAsync(CancellationToken stop)
    {
        using var client = new MongoClient($"mongodb://{Hosts.First()}/?directConnection=true");
        var members = new BsonArray(Hosts.Select((host, index) => new BsonDocument { ["_id"] = index, ["host"] = host }));
        var initiate = new BsonDocument("replSetInitiate", new BsonDocument { ["_id"] = SetName, ["members"] = members });
        await WaitAsync(TryInitiateAsync, "the replica set to be initiated", stop);

        async Task<bool> TryInitiateAsync()
        {
            try
            {
                await client.GetDatabase("admin").RunCommandAsync<BsonDocument>(initiate, cancellationToken: stop);
                return true;
            }
            catch (MongoCommandException)
            {
                // Another member is not listening yet.
                return false;
            }
        }
    }
}
