using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Three nodes in the test's process, with their Redis listeners on, shared by the tests of a collection.</summary>
public sealed class RedisNodes : IAsyncLifetime
{
    public const string Name = "nodes with Redis listeners";

    private ConnectionMultiplexer _connection = null!;

    internal InProcessCluster Cluster { get; private set; } = null!;

    /// <summary>The clusters of other tests share the CPU, so requests and scripts get more time.</summary>
    internal static string Hocon => "redis { port = 0, scripts.time-limit = 30s }, request.timeout = 30s";

    /// <summary>Connects to the last node, whereas the other interfaces use the first.</summary>
    internal IDatabase Database(int number = 0) => _connection.GetDatabase(number);

    internal static Task<ConnectionMultiplexer> ConnectAsync(int port, string options = "") =>
        ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port},connectTimeout=60000,asyncTimeout=60000,{options}");

    public async Task InitializeAsync()
    {
        Cluster = await InProcessCluster.StartAsync(3, Hocon);
        _connection = await ConnectAsync(Cluster.RedisPortOf(2));
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}

[CollectionDefinition(RedisNodes.Name)]
public sealed class RedisNodesTests : ICollectionFixture<RedisNodes>;
