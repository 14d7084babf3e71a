using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Three nodes with tiny pages. Each test uses its own database.</summary>
public sealed class CollectionNodes : IAsyncLifetime
{
    public const string Name = "nodes with tiny collection pages";

    private ConnectionMultiplexer _connection = null!;

    internal InProcessCluster Cluster { get; private set; } = null!;

    /// <summary>Connects to the last node, so the first one, which the other interfaces use, has not cached the pages.</summary>
    internal IDatabase Database(int number) => _connection.GetDatabase(number);

    public async Task InitializeAsync()
    {
        Cluster = await InProcessCluster.StartAsync(3, CollectionSamples.Hocon);
        _connection = await RedisNodes.ConnectAsync(Cluster.RedisPortOf(2), "allowAdmin=true");
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}

[CollectionDefinition(CollectionNodes.Name)]
public sealed class CollectionNodesTests : ICollectionFixture<CollectionNodes>;
