namespace AkkaKv.Node.Tests;

/// <summary>A three-node cluster shared by tests that only send requests. Each test uses its own keys.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    public const string Name = "a running cluster";

    private TestCluster? _cluster;

    internal TestCluster Cluster => _cluster!;

    internal KvHttp Http => Cluster.Http;

    public async Task InitializeAsync() => _cluster = await TestCluster.StartAsync(hocon: RedisCluster.LongTimeouts);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(SharedCluster.Name)]
public sealed class SharedClusterTests : ICollectionFixture<SharedCluster>;
